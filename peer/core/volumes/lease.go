package volumes

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// An agent that hangs or is dead cannot stop its tasks when its grants expire. So each container on a volume with failover has a lease of
// its own, which the fence, a separate process, enforces. A container is never without one: it gets its first lease right before it
// starts, and a quorum allows no failover until the containers that already run have theirs.

const (
	leasePause = 10 * time.Second // a lease is renewed when its end would move by this much
	leaseRetry = time.Second      // after a lease could not be given
	quorumWait = 5 * time.Second  // the longest that the first copy waits for the quorum to allow failover
)

// leaseOf returns the deadline at which the fence process must stop the slot's containers, or the zero time if there is none. It is based
// on the earliest lease among the slot's volumes that can fail over.
func (m *Manager) leaseOf(w *world.World, key record.SlotKey) time.Time {
	var earliest time.Time
	for _, primary := range m.quorumVolumesOf(key) {
		if !primary.Quorum.AllowsFailover() {
			continue
		}

		// MayWrite subtracts the full margin, so a live agent stops the task before the fence does.
		deadline := m.leaseExpiry(w, primary).Add(-primary.Quorum.Margin() / 2)
		if earliest.IsZero() || deadline.Before(earliest) {
			earliest = deadline
		}
	}
	return earliest
}

// FirstLease returns the initial lease deadline for a container that is about to start, or the zero time if it needs no lease. It returns
// [runtime.ErrNoLease] if the container must not start, because the volume's lease expired while the image was being pulled.
func (m *Manager) FirstLease(labels runtime.Labels, now time.Time) (time.Time, error) {
	if m.bug == planted.StartsWithoutLease { // simulated fault: start the container unfenced
		return time.Time{}, nil
	}

	key := record.SlotKey{Job: labels.Job, Incarnation: labels.Incarnation, Slot: labels.Slot}
	if len(m.quorumVolumesOf(key)) == 0 {
		return time.Time{}, nil
	}

	const isRunning = false
	w := m.host.World(now)
	if !m.MayWrite(w, key, isRunning) {
		return time.Time{}, runtime.ErrNoLease
	}
	return m.leaseOf(w, key), nil
}

// dueExtensions returns an action that sends the containers' changed lease deadlines to the fence process. It also
// forgets the leases of containers that have exited or disappeared.
func (m *Manager) dueExtensions(w *world.World) []action.Action {
	if m.extending || w.Now.Before(m.extendAt) {
		return nil
	}
	if len(m.index.Volumes) == 0 && len(m.leases) == 0 {
		return nil
	}

	var batches []action.Lease
	containers := m.host.Listing().Containers
	listed := make(map[string]bool, len(containers))
	for _, container := range containers {
		listed[container.ID] = true
		if container.State == runtime.Exited {
			delete(m.leases, container.ID) // it may start again, with another lease
			continue
		}

		deadline := m.leaseOf(w, container.Key())
		if m.shouldSendDeadline(container.ID, deadline, w.Now) {
			batches = addToBatch(batches, container.ID, deadline)
		}
	}

	for id := range m.leases {
		if !listed[id] {
			delete(m.leases, id)
		}
	}

	if len(batches) == 0 {
		return nil
	}
	return []action.Action{action.ExtendLeases{Leases: batches}}
}

// shouldSendDeadline reports whether the fence needs a container's new lease deadline. The zero time means no deadline.
func (m *Manager) shouldSendDeadline(containerID string, deadline, now time.Time) bool {
	// Never send an expired deadline: after an agent restart, all leases appear expired until the voters respond.
	if !deadline.IsZero() && !deadline.After(now) {
		return false
	}

	previous, ok := m.leases[containerID]
	if !ok {
		return true // the container may have a lease from its start, or from an earlier agent
	}

	// The zero time is far from any real deadline, so setting or clearing a deadline always passes this test.
	change := deadline.Sub(previous).Abs()
	return change >= leasePause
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

// extensionFlow returns the flow that passes the leases of containers to the fence. Only one runs at a time, so that an earlier lease
// never replaces a later one.
func (m *Manager) extensionFlow(a action.ExtendLeases) *flow.Flow {
	m.extending = true
	return m.flow(func(f *volumeFlow) {
		for _, lease := range a.Leases {
			if err := f.Do(lease); err != nil {
				m.extendAt = f.Now.Add(leaseRetry)
				m.log.WithError(err).Warn("failed to extend the leases of tasks with replicated volumes, retrying")
				continue
			}
			for _, id := range lease.Containers {
				m.leases[id] = lease.Until
			}
		}
		m.extending = false
	})
}

// allWritersFenced reports whether the fence has a lease for every local container that writes to the volume.
func (m *Manager) allWritersFenced(volume string) bool {
	if m.bug == planted.OpensFailoverEarly { // simulated fault: do not wait for the fence
		return true
	}

	slots := m.index.SlotsMounting(volume)
	if slices.ContainsFunc(slots, m.host.Busy) {
		return false // a container is starting or stopping
	}

	for _, container := range m.host.Listing().Containers {
		hasLease := !m.leases[container.ID].IsZero()
		if hasLease || container.State == runtime.Exited {
			continue
		}

		needsLease := slices.Contains(slots, container.Key()) && len(m.quorumVolumesOf(container.Key())) > 0
		if needsLease {
			return false
		}
	}
	return true
}
