package core

import (
	"slices"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// noteRoom ends the pauses of slots that a node may take now, although it did not before. It also has unserved slots
// tried again soon if some node still has room: if many wait when resources become free, all but one may have come
// too late, and something may be left.
func (c *Core) noteRoom(w *world.World) {
	better := map[*world.Node]world.OfferChange{}
	for id, n := range w.Nodes {
		known := c.contact(id)
		if !n.Alive {
			known.Offer = nil
			continue
		}
		next := &world.Offer{Open: n.State == world.StateReady && !n.Cordoned(), Free: n.Free, Drivers: n.Drivers, Record: n.Record}
		if what := known.Offer.Change(next); what != world.NoBetter {
			better[n] = what
		}
		known.Offer = next
	}
	fits := map[string]bool{} // by job, or by slot
	for k, m := range c.memory {
		v, j := m.Vacancy, c.index.Jobs[k.Job]
		waits := v != nil && w.Now.Before(v.RetryAt)
		if j == nil || !waits && !w.Now.Before(m.MoveAt) {
			continue
		}
		for n, what := range better {
			if (what == world.Different || v == nil || v.Room) && w.MayTake(n, j, k) {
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
			fits[of] = w.SomeFits(j, k)
		}
		if fits[of] {
			c.memoryOf(k).Vacancy.RetryAt = w.Now
		}
	}
}

// waitsForRoom reports whether some node may take the slot once it has more room. Nodes that were not asked may.
func waitsForRoom(left bidding.UnplacedSlot) bool {
	return len(left.Refusals) == 0 || slices.ContainsFunc(left.Refusals, func(r bidding.NodeRefusal) bool { return r.Refusal.Retry == bidding.RetryCapacity })
}
