package volumes

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A node records a pin or a volume before the first task starts there. If that task never runs, for example because its port is taken,
// there is no data. The node then releases the records, so that another node may start the task.

// SettleData confirms or releases the records that tie a slot to this node. Once the task has run, it marks the slot's pin and volumes as
// used. If the assignment ended without ever running, it releases the unused ones, so that the task can start elsewhere. It is called for
// every status report of a local task.
func (p *Planner) SettleData(task *record.Assignment, now time.Time) {
	if p.hasStarted(task) {
		p.noteFilled(task, now)
		p.markDataUsed(task, now)
	} else if task.ReasonKind == reason.KindAwaitsWriter {
		p.markDataUsed(task, now) // by the container that the task waits for
	} else if task.State.Final() {
		p.releaseUnusedData(task, now)
	}
}

// hasStarted reports whether the task, or any local container of its slot, has ever started.
func (p *Planner) hasStarted(task *record.Assignment) bool {
	if !task.StartedAt.IsZero() {
		return true
	}

	for _, container := range p.host.Listing().Containers {
		if container.Key() == task.Key && !container.StartedAt.IsZero() {
			return true
		}
	}
	return false
}

// markDataUsed records that a task has run with its host directories and volumes, so that they are no longer cleaned up
// as unused.
func (p *Planner) markDataUsed(task *record.Assignment, now time.Time) {
	if pin := p.unusedPin(task); pin != nil {
		next := *pin
		next.Unused = false
		next.Stamp = p.writer.NextStamp(pin.Stamp)
		p.host.Put(next.Record, now)
	}

	for _, volume := range p.unusedVolumes(task) {
		next := *volume
		next.MarkUsed()
		next.Stamp = p.writer.NextStamp(volume.Stamp)
		p.host.Put(next.Record, now)
	}
}

// releaseUnusedData frees a task that never ran to start on another node. It removes the volumes that were created for
// the task, and clears its pin, the record that ties it to this node.
func (p *Planner) releaseUnusedData(task *record.Assignment, now time.Time) {
	if pin := p.unusedPin(task); pin != nil {
		// A pin without a node releases the slot.
		released := &record.Pin{LeftBehind: pin.LeftBehind, Key: pin.Key, Stamp: p.writer.NextStamp(pin.Stamp)}
		p.host.Put(released.Record, now)
	}

	for _, volume := range p.unusedVolumes(task) {
		if p.index.IsMountedByOthers(task.Key, volume.Key) {
			continue // another task may be writing to it
		}

		createdAt := int64(volume.Stamp.Major)
		if createdAt < p.started.UnixMilli() {
			// The volume predates this agent, so it may have unrecorded writes. Withdrawing it preserves them.
			p.host.Put(p.writer.RemoveUnrequested(volume).Record, now)
		} else {
			// The volume contains at most what the engine copied from the image.
			p.host.Put(p.writer.Purge(volume).Record, now)
		}
	}
}

// unusedPin returns the pin that ties the task's slot to this node if no task has used it yet, or nil.
func (p *Planner) unusedPin(task *record.Assignment) *record.Pin {
	pin := p.index.Pins[task.Key.PinKey()]
	if pin != nil && pin.Unused && pin.Node == p.self {
		return pin
	}
	return nil
}

// unusedVolumes lists the task's local volumes that no task has used yet.
func (p *Planner) unusedVolumes(task *record.Assignment) (unused []*record.Volume) {
	job := p.index.Job(task.Key.Job)
	if job == nil {
		return nil
	}

	for _, name := range job.SpecOfTask(task).BindingVolumes(task.Key.Slot) {
		volume := p.OwnRecord(name)
		if volume.IsOriginal() && volume.Unused {
			unused = append(unused, volume)
		}
	}
	return unused
}
