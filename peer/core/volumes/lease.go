package volumes

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// An agent that hangs or is dead cannot stop its tasks when its grants expire. So each container on a volume with failover has a lease of
// its own, which the fence, a separate process, enforces. A container is never without one: it gets its first lease right before it
// starts, and a quorum allows no failover until the containers that already run have theirs.

const (
	minDeadlineChange = 10 * time.Second // a lease is renewed when its end would move by this much
	leaseRetry        = time.Second      // the delay before a failed renewal is retried
	quorumWait        = 5 * time.Second  // the longest that the first copy waits for the quorum to allow failover
)

// fenceDeadline returns when a task's containers must be stopped unless the leases of its volumes are renewed. The
// fence, a separate process, enforces this deadline even if the agent hangs. The zero time means no deadline.
func (p *Planner) fenceDeadline(w *world.World, key record.SlotKey) time.Time {
	var earliest time.Time
	for _, primary := range p.leasedVolumesOf(key) {
		if !primary.Quorum.AllowsFailover() {
			continue
		}

		// A working agent stops the task a full margin before the expiry (see MayWrite). The fence acts later.
		deadline := p.leaseExpiry(w, primary).Add(-primary.Quorum.Margin() / 2)
		if earliest.IsZero() || deadline.Before(earliest) {
			earliest = deadline
		}
	}
	return earliest
}

// FirstLease returns when the lease of a container that is about to start expires. Unless the lease is renewed, a separate process (the
// fence) stops the container at that time. The zero time means that the container needs no lease.
//
// It returns [runtime.ErrNoLease] if the container must not start, because this node's lease on the volume expired during the image pull.
func (p *Planner) FirstLease(labels runtime.Labels, now time.Time) (time.Time, error) {
	key := record.SlotKey{Job: labels.Job, Incarnation: labels.Incarnation, Slot: labels.Slot}
	if len(p.leasedVolumesOf(key)) == 0 {
		return time.Time{}, nil
	}

	const isRunning = false
	w := p.host.World(now)
	if !p.MayWrite(w, key, isRunning) {
		return time.Time{}, runtime.ErrNoLease
	}
	return p.fenceDeadline(w, key), nil
}

// dueFenceUpdates returns an action that sends new deadlines to the fence, the process that stops containers whose
// volume leases expire. It also forgets the deadlines of containers that have exited or disappeared.
func (p *Planner) dueFenceUpdates(w *world.World) []action.Action {
	if p.updatingFence || w.Now.Before(p.fenceRetryAt) {
		return nil
	}
	if len(p.index.Volumes) == 0 && len(p.fenceDeadlines) == 0 {
		return nil
	}

	var batches []action.Lease
	containers := p.host.Listing().Containers
	listed := make(map[string]bool, len(containers))
	for _, container := range containers {
		listed[container.ID] = true
		if container.State == runtime.Exited {
			delete(p.fenceDeadlines, container.ID) // it may start again, with another lease
			continue
		}

		deadline := p.fenceDeadline(w, container.Key())
		if p.shouldSendDeadline(container.ID, deadline, w.Now) {
			batches = addToBatch(batches, container.ID, deadline)
		}
	}

	for id := range p.fenceDeadlines {
		if !listed[id] {
			delete(p.fenceDeadlines, id)
		}
	}

	if len(batches) == 0 {
		return nil
	}
	return []action.Action{action.ExtendLeases{Leases: batches}}
}

// shouldSendDeadline reports whether a container's deadline has changed enough to notify the fence, the process that
// stops the container at that time. The zero time means no deadline.
func (p *Planner) shouldSendDeadline(containerID string, deadline, now time.Time) bool {
	// Never send an expired deadline: after an agent restart, all leases appear expired until the voters respond.
	if !deadline.IsZero() && !deadline.After(now) {
		return false
	}

	previous, ok := p.fenceDeadlines[containerID]
	if !ok {
		return true // the container may have a lease from its start, or from an earlier agent
	}

	// The zero time is far from any real deadline, so setting or clearing a deadline always passes this test.
	change := deadline.Sub(previous).Abs()
	return change >= minDeadlineChange
}

// addToBatch adds a container to the batch with the given deadline, which it creates if necessary.
func addToBatch(batches []action.Lease, containerID string, deadline time.Time) []action.Lease {
	for i := range batches {
		if batches[i].Until.Equal(deadline) {
			batches[i].Containers = append(batches[i].Containers, containerID)
			return batches
		}
	}
	return append(batches, action.Lease{Until: deadline, Containers: []string{containerID}})
}

// fenceUpdateFlow returns the background operation that sends new deadlines to the fence, the process that stops
// containers whose leases expire. Only one runs at a time, so that an old deadline never overwrites a newer one.
func (p *Planner) fenceUpdateFlow(a action.ExtendLeases) *flow.Flow {
	p.updatingFence = true
	return p.flow(func(f *volumeFlow) {
		for _, lease := range a.Leases {
			if err := f.Do(lease); err != nil {
				p.fenceRetryAt = f.Now.Add(leaseRetry)
				p.log.WithError(err).Warn("failed to extend the leases of tasks with replicated volumes, retrying")
				continue
			}
			for _, id := range lease.Containers {
				p.fenceDeadlines[id] = lease.Until
			}
		}
		p.updatingFence = false
	})
}

// allWritersFenced reports whether every local container that writes to the volume would be stopped if this node's
// lease expired. That requires the fence, a separate process, to have a deadline for each of them.
func (p *Planner) allWritersFenced(volume string) bool {
	// A task that waits for a user's choice is always busy with its check, and gets its lease only after that.
	isStartingOrStopping := func(key record.SlotKey) bool {
		task := p.index.Slot(key)
		return p.host.Busy(key) && (task == nil || !task.AwaitsOverride())
	}
	slots := p.index.SlotsMounting(volume)
	if slices.ContainsFunc(slots, isStartingOrStopping) {
		return false
	}

	for _, container := range p.host.Listing().Containers {
		hasLease := !p.fenceDeadlines[container.ID].IsZero()
		if hasLease || container.State == runtime.Exited {
			continue
		}

		needsLease := slices.Contains(slots, container.Key()) && len(p.leasedVolumesOf(container.Key())) > 0
		if needsLease {
			return false
		}
	}
	return true
}
