package volumes

import (
	"maps"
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
func (m *Manager) leaseOf(w *world.World, k record.SlotKey) (until time.Time) {
	for _, primary := range m.quorumVolumesOf(k) {
		// This is later than MayWrite turns false, so a live agent stops the task first.
		end := m.leaseExpiry(w, primary).Add(-primary.Quorum.Margin() / 2)
		if primary.Quorum.AllowsFailover() && (until.IsZero() || end.Before(until)) {
			until = end
		}
	}
	return until
}

// FirstLease returns the initial lease deadline for a container that is about to start, or the zero time if it needs no lease. It returns
// [runtime.ErrNoLease] if the container must not start, because the volume's lease expired while the image was being pulled.
func (m *Manager) FirstLease(labels runtime.Labels, now time.Time) (time.Time, error) {
	k := record.SlotKey{Job: labels.Job, Incarnation: labels.Incarnation, Slot: labels.Slot}
	if len(m.quorumVolumesOf(k)) == 0 || m.bug == planted.StartsWithoutLease { // only the simulator plants bugs
		return time.Time{}, nil
	}

	w := m.host.World(now)
	if !m.MayWrite(w, k, false) {
		return time.Time{}, runtime.ErrNoLease
	}
	return m.leaseOf(w, k), nil
}

// dueExtensions returns an action that sends new lease deadlines to the fence process, for the containers whose deadlines have changed
// enough. It never sends an expired deadline, because all leases appear expired after an agent restart until the voters respond.
func (m *Manager) dueExtensions(w *world.World) []action.Action {
	if m.extending || w.Now.Before(m.extendAt) || len(m.index.Volumes) == 0 && len(m.leases) == 0 {
		return nil
	}

	var extend action.ExtendLeases
	listed := make(map[string]bool, len(m.host.Listing().Containers))
	for _, container := range m.host.Listing().Containers {
		listed[container.ID] = true
		last, known := m.leases[container.ID] // an unknown container may have a lease from its start, or from an earlier agent
		until := m.leaseOf(w, container.Key())
		if container.State == runtime.Exited {
			delete(m.leases, container.ID) // it may start again, with another lease
			continue
		}

		expired := !until.IsZero() && !until.After(w.Now)
		unchanged := known && last.IsZero() == until.IsZero() && until.Sub(last).Abs() < leasePause
		if expired || unchanged {
			continue
		}

		// Batch the containers that have the same deadline.
		i := slices.IndexFunc(extend.Leases, func(l action.Lease) bool { return l.Until.Equal(until) })
		if i < 0 {
			i = len(extend.Leases)
			extend.Leases = append(extend.Leases, action.Lease{Until: until})
		}
		extend.Leases[i].Containers = append(extend.Leases[i].Containers, container.ID)
	}

	maps.DeleteFunc(m.leases, func(id string, _ time.Time) bool { return !listed[id] })
	if len(extend.Leases) == 0 {
		return nil
	}
	return []action.Action{extend}
}

// extensionFlow returns the flow that passes the leases of containers to the fence. Only one runs at a time, so that an earlier lease
// never replaces a later one.
func (m *Manager) extensionFlow(a action.ExtendLeases) *flow.Flow {
	m.extending = true
	return m.flow(func(f *volumeFlow) {
		for _, l := range a.Leases {
			if err := f.Do(l); err != nil {
				m.extendAt = f.Now.Add(leaseRetry)
				m.log.WithError(err).Warn("failed to extend the leases of tasks with replicated volumes, retrying")
				continue
			}
			for _, id := range l.Containers {
				m.leases[id] = l.Until
			}
		}
		m.extending = false
	})
}

// leased reports whether the fence has a lease forevery local container that writes to the volume. It returns false while such a
// container is starting or stopping.
func (m *Manager) leased(volume string) bool {
	slots := m.index.SlotsMounting(volume)
	if m.bug == planted.OpensFailoverEarly { // only the simulator plants bugs
		return true
	}

	lacksLease := func(c action.Container) bool {
		unfenced := c.State != runtime.Exited && m.leases[c.ID].IsZero()
		return unfenced && slices.Contains(slots, c.Key()) && len(m.quorumVolumesOf(c.Key())) > 0
	}
	return !slices.ContainsFunc(slots, m.host.Busy) && !slices.ContainsFunc(m.host.Listing().Containers, lacksLease)
}
