package core

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A slot that found no taker is tried again after a pause, which grows. The pause ends early if a node changes so
// that it may take the slot now. In a large cluster, some task ends or starts all the time, so other changes must
// not end any pause.

// offer is what a node could do for tasks when this one last looked.
type offer struct {
	open    bool // it took new tasks
	free    api.Resources
	drivers []string
	record  *record.Member
}

// change says what has become of an offer.
type change int

const (
	noBetter change = iota
	moreRoom
	another // the node is new, takes tasks again, or has other labels or drivers
)

func (o *offer) change(next *offer) change {
	switch {
	case o == nil, next.open && !o.open, next.record != o.record, !slices.Equal(next.drivers, o.drivers):
		return another
	case next.free.CPUs > o.free.CPUs, next.free.Memory > o.free.Memory:
		return moreRoom
	}
	return noBetter
}

// noteRoom ends the pauses of slots that a node may take now, although it did not before. It also has unserved slots
// tried again soon if some node still has room: if many wait when resources become free, all but one may have come
// too late, and something may be left.
func (c *Core) noteRoom(w *World) {
	better := map[*Node]change{}
	for id, n := range w.Nodes {
		known := c.contact(id)
		if !n.Alive {
			known.offer = nil
			continue
		}
		next := &offer{n.State == StateReady && !n.Cordoned(), n.Free, n.Drivers, n.Record}
		if what := known.offer.change(next); what != noBetter {
			better[n] = what
		}
		known.offer = next
	}
	fits := map[string]bool{} // by job, or by slot
	for k, m := range c.memory {
		v, j := m.Vacancy, c.index.Jobs[k.Job]
		waits := v != nil && w.Now.Before(v.RetryAt)
		if j == nil || !waits && !w.Now.Before(m.MoveAt) {
			continue
		}
		for n, what := range better {
			if (what == another || v == nil || v.Room) && w.mayTake(n, j, k) {
				m := c.memoryOf(k)
				m.MoveAt = w.Now
				if waits {
					m.Vacancy.RetryAt, waits = w.Now, false
				}
				break
			}
		}
		if !waits || v.RoomAt.IsZero() || w.Now.Before(v.RoomAt) {
			continue
		}
		of := k.Job
		if j.Lifecycle().Global {
			of = k.String() // only its own node can take the slot
		}
		if _, known := fits[of]; !known {
			fits[of] = w.someFits(j, k)
		}
		if fits[of] {
			c.memoryOf(k).Vacancy.RetryAt = w.Now
		}
	}
}

// someFits reports whether some node that could take slot k of j seems to have room for it.
func (w *World) someFits(j *record.Job, k record.SlotKey) bool {
	for _, n := range w.Nodes {
		if j.Spec.Resources.Fits(n.Free) && w.mayTake(n, j, k) {
			return true
		}
	}
	return false
}

// mayTake reports whether n could take slot k of j as far as gossip says. If it has a copy of the slot, that may have
// to stop first, so n needs no room for both.
func (w *World) mayTake(n *Node, j *record.Job, k record.SlotKey) bool {
	if !n.Alive || !slices.Contains(n.Drivers, j.Spec.Driver) {
		return false
	}
	if a := w.Slots(k); !j.Spec.Resources.Fits(n.Free) && (a == nil || a.Owner() != n.ID && (a.Earlier == nil || a.Earlier.Node != n.ID)) {
		return false
	}
	if h := w.keepers(j, k); h != nil {
		return slices.Contains(w.takers(h), n.ID)
	}
	return n.State == StateReady && !n.Cordoned() && w.misfit(j, n) == nil && w.lacksCopies(j, k, n.ID) == nil
}

// waitsForRoom reports whether some node may take the slot once it has more room. Nodes that were not asked may.
func waitsForRoom(left bidding.UnplacedSlot) bool {
	return len(left.Refusals) == 0 || slices.ContainsFunc(left.Refusals, func(r bidding.NodeRefusal) bool { return r.Refusal.Retry == bidding.RetryCapacity })
}
