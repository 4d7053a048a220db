package volumes

import (
	"context"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/runtime"
)

// MayStart returns an error if it is not yet safe for a task to write to its volumes.
func (m *Manager) MayStart(ctx context.Context, spec runtime.Spec) error {
	// After a restore from a backup, tasks that write data must wait until the backed-up cluster has stopped using the engine.
	mounts := spec.Access.Volumes
	if volumes.WaitsForFormerCluster(mounts) {
		if err := m.checkSafeToWrite(ctx); err != nil {
			return err
		}
	}

	// The records that locate the data must be on disk first, or a restart could lose track of what the task writes.
	diskErr := m.state.Table.Unsaved()
	if diskErr == nil {
		return nil
	}
	recordKeys := volumes.DataRecords(spec.Labels, mounts)
	if slices.ContainsFunc(recordKeys, m.state.Table.Unwritten) {
		return diskErr
	}
	return nil
}

// Attach prepares the volumes of a task that is about to start, and fails if another cluster uses them. It sets spec.View,
// which provides the snapshots that the task reads, and spec.Lease, which provides its time-limited right to write. The
// caller must call done after the start.
func (m *Manager) Attach(ctx context.Context, spec *runtime.Spec) (done func(), err error) {
	if err := m.checkOtherClusters(ctx, spec.Access.Volumes...); err != nil {
		return nil, err
	}

	// An empty volume may have its data in a copy beside it. Without that data, the task would start from scratch.
	for _, v := range spec.Access.Volumes {
		if !v.Named() {
			continue
		}
		if err := m.fillFromCopy(ctx, v.Source); err != nil {
			return nil, err
		}
	}

	spec.View, done = m.prepareView(*spec)
	spec.Lease = m.firstLease(spec.Labels)
	return done, nil
}
