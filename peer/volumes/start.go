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
	full := m.state.Table.DiskFull()
	if full != nil && slices.ContainsFunc(volumes.DataRecords(spec.Labels, mounts), m.state.Table.Unwritten) {
		return full
	}
	return nil
}

// Attach makes the data of a task ready right before its start, and gives spec its view and its lease. Call over when
// the start is over.
func (m *Manager) Attach(ctx context.Context, spec *runtime.Spec) (over func(), err error) {
	if err := m.checkOthers(ctx, spec.Access.Volumes...); err != nil {
		return nil, err
	}
	for _, v := range spec.Access.Volumes {
		if !v.Named() {
			continue
		}
		if err := m.revive(ctx, v.Source); err != nil {
			return nil, err
		}
	}
	spec.View, over = m.view(*spec)
	spec.Lease = m.firstLease(spec.Labels)
	return over, nil
}
