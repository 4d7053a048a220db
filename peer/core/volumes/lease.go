package volumes

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// An agent that hangs or is dead cannot stop its tasks when the promises of guard.go run out. So each container on a volume that
// another node could take over has a lease: something other than the agent ends the container when its lease ends. There is no
// moment without one. A container gets its first lease right before it starts, and no node can take over until the containers
// that already run have theirs.

const (
	leasePause = 10 * time.Second // a lease is renewed when its end would move by this much
	leaseRetry = time.Second      // after a lease could not be given
	guardWait  = 5 * time.Second  // the first copy waits this long at most, see awaitGuard
)

// leaseOf returns until when the containers of a slot may run without this agent, or the zero time if there is no limit.
func (m *Manager) leaseOf(w *world.World, k record.SlotKey) (until time.Time) {
	for _, home := range m.guardsOf(k) {
		end := m.heldUntil(w, home).Add(-home.Quorum.Margin() / 2) // the agent comes first, if it lives
		if home.Quorum.AllowsFailover() && (until.IsZero() || end.Before(until)) {
			until = end
		}
	}
	return until
}

// FirstLease returns the lease of a container that starts now, or the zero time if it needs none. The error is
// runtime.ErrNoLease if it must not start, since the promises have run out while its image was fetched.
func (m *Manager) FirstLease(l runtime.Labels, now time.Time) (time.Time, error) {
	k := record.SlotKey{Job: l.Job, Incarnation: l.Life, Slot: l.Slot}
	if len(m.guardsOf(k)) == 0 || m.bug.StartsWithoutLease() {
		return time.Time{}, nil
	}
	w := m.host.World(now)
	if !m.MayWrite(w, k, false) {
		return time.Time{}, runtime.ErrNoLease
	}
	return m.leaseOf(w, k), nil
}

// extend says which leases have to change. It gives no lease that would be over already, as it is after a restart of
// the agent until the members have answered.
func (m *Manager) extend(w *world.World) []action.Action {
	if m.leasing || w.Now.Before(m.leaseAt) || len(m.index.Volumes) == 0 && len(m.leases) == 0 {
		return nil
	}
	var a action.ExtendLeases
	listed := make(map[string]bool, len(m.host.Listing().Containers))
	for _, h := range m.host.Listing().Containers {
		listed[h.ID] = true
		last, known := m.leases[h.ID] // an unknown container may have a lease from its start, or from an earlier agent
		until := m.leaseOf(w, h.Key())
		if h.State == runtime.Exited {
			delete(m.leases, h.ID) // it may start again, with another lease
			continue
		}
		if !until.IsZero() && !until.After(w.Now) || known && last.IsZero() == until.IsZero() && until.Sub(last).Abs() < leasePause {
			continue
		}
		i := slices.IndexFunc(a.Leases, func(l action.Lease) bool { return l.Until.Equal(until) })
		if i < 0 {
			i, a.Leases = len(a.Leases), append(a.Leases, action.Lease{Until: until})
		}
		a.Leases[i].Containers = append(a.Leases[i].Containers, h.ID)
	}
	maps.DeleteFunc(m.leases, func(id string, _ time.Time) bool { return !listed[id] })
	if len(a.Leases) == 0 {
		return nil
	}
	return []action.Action{a}
}

// flowOfExtend returns the flow that gives leases. There is one at a time, so that an earlier lease never replaces a later one.
func (m *Manager) flowOfExtend(a action.ExtendLeases) *flow.Flow {
	m.leasing = true
	return m.flow(func(f *volumeFlow) {
		for _, l := range a.Leases {
			if err := f.Do(l); err != nil {
				m.leaseAt = f.Now.Add(leaseRetry)
				m.log.WithError(err).Warn("tasks whose data have copies could not be given a lease, trying again")
				continue
			}
			for _, id := range l.Containers {
				m.leases[id] = l.Until
			}
		}
		m.leasing = false
	})
}

// leased reports whether all containers that write to a volume here are known to have a lease.
func (m *Manager) leased(volume string) bool {
	slots := m.index.SlotsMounting(volume)
	return m.bug.OpensFailoverEarly() || !slices.ContainsFunc(slots, m.host.Busy) && !slices.ContainsFunc(m.host.Listing().Containers, func(h action.Container) bool {
		return h.State != runtime.Exited && m.leases[h.ID].IsZero() && slices.Contains(slots, h.Key()) && len(m.guardsOf(h.Key())) > 0
	})
}

// awaitGuard waits a moment until other nodes could take over the volumes of a load. Users who see the first copy expect that.
func (f *volumeFlow) awaitGuard(l record.VolumeGroup) error {
	waits := func(name string) bool {
		home := record.PrimaryOf(f.m.index.Volumes[name])
		return home != nil && home.Quorum != nil && home.Quorum.OpensFailover()
	}
	for until := f.Now.Add(guardWait); slices.ContainsFunc(l.Volumes, waits) && f.Now.Before(until); {
		if err := f.Do(effect.Pause{For: holdPause}); err != nil {
			return err
		}
	}
	return nil
}
