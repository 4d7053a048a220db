package storage

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// MayStart returns an error if a task must not write to its data.
func (m *Manager) MayStart(ctx context.Context, spec runtime.Spec) error {
	if err := m.mayMount(ctx, spec.Access.Volumes); err != nil {
		return err
	}
	return m.dataRecorded(spec)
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

// mayMount returns an error if a task with these mounts writes data, and the former cluster uses this node's engine.
func (m *Manager) mayMount(ctx context.Context, mounts []api.Volume) error {
	if !(api.Job{Volumes: mounts}).Writes() {
		return nil
	}
	return m.mayTouchData(ctx)
}

// dataRecorded returns an error if the disk is full and lacks a record that says where the data of a task are. The task must not write to
// them then, since after a restart this node would not know that it has them.
func (m *Manager) dataRecorded(spec runtime.Spec) error {
	full := m.state.Table.DiskFull()
	if full == nil || m.state.Table.Unwritten(record.PinKey{Job: spec.Labels.Job, Slot: spec.Labels.Slot}.Record()) {
		return full
	}
	for _, v := range spec.Access.Volumes {
		if v.Named() && m.state.Table.Unwritten(record.VolumePrefix+v.Source+"/") {
			return full
		}
	}
	return nil
}
