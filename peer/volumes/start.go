package volumes

import (
	"context"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/runtime"
)

// MayStart returns an error if a task must not write to its data.
func (m *Manager) MayStart(ctx context.Context, spec runtime.Spec) error {
	mounts := spec.Access.Volumes
	if volumes.WaitsForFormer(mounts) {
		if err := m.mayTouchData(ctx); err != nil {
			return err
		}
	}

	// The records that locate the data must be on disk first, or a restart could lose track of what the task writes.
	full := m.state.Table.DiskFull()
	if full != nil && slices.ContainsFunc(volumes.DataRecords(spec.Labels, mounts), m.state.Table.Unwritten) {
		return full
	}
	return nil
}

// Attach prepares the data of a task just before its start, and sets the view and the lease in spec. Call done after the start.
func (m *Manager) Attach(ctx context.Context, spec *runtime.Spec) (done func(), err error) {
	if err := m.checkOthers(ctx, spec.Access.Volumes...); err != nil {
		return nil, err
	}

	// An empty volume may have its data in a copy beside it. Without that data, the task would start from scratch.
	for _, v := range spec.Access.Volumes {
		if !v.Named() {
			continue
		}
		if err := m.revive(ctx, v.Source); err != nil {
			return nil, err
		}
	}

	spec.View, done = m.view(*spec)
	spec.Lease = m.firstLease(spec.Labels)
	return done, nil
}
