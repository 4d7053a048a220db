package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// In a partition each side replaces the tasks of the other. The replacements have higher epochs, so their records win when the
// partition heals. But the task that ran all along should stay. So a node whose record has lost takes the slot again: it writes the
// record of a new attempt that runs in the container that it has. To all other nodes, also those of earlier releases, that is an
// attempt like any other, and the replacement stops for it. The node decides that alone, and waits for nobody.
//
// Of two attempts, the older one is on the node that has had the slot since the lower epoch, see [record.Assignment.Since]. The new record
// keeps that epoch, so the node with the replacement does not take the slot in turn.

// Others may take a node for dead although its records reach them, and replace its tasks again and again. So a node takes a slot only
// retakesInARow times, unless retakePause has passed since the last time, or the other node has been away.
const (
	retakesInARow = 3
	retakePause   = time.Minute
)

// retakes says how often in a row a node has taken a slot again, and when it did so last.
type retakes struct {
	count int
	at    time.Time
}

// retake decides once about each record in l.Displaced, and takes the slots again whose tasks are to stay. L then has the new records.
func (c *Core) retake(w *world.World, l *reconcile.State) {
	guest := func(k record.SlotKey) int { // a guest stays only if its lender does, so that comes first
		if j := l.Jobs[k.Job]; j != nil && j.Spec.NetworkOf() != "" {
			return 1
		}
		return 0
	}
	for _, k := range slices.SortedFunc(maps.Keys(l.Displaced), func(a, b record.SlotKey) int {
		return cmp.Or(guest(a)-guest(b), cmp.Compare(a.Record(), b.Record()))
	}) {
		if l.Busy[k] {
			continue // and nothing is stopped meanwhile
		}
		mine, other := l.Displaced[k], l.Slots[k]
		delete(c.index.Displaced, k)
		if other == nil || !l.Outlasts(mine, other) || !c.faults.Bug.ReclaimsAnySlot() && !w.MayReclaim(l.Jobs[k.Job], mine) {
			continue
		}
		m := c.stateOf(k)
		if l.Now.Sub(m.retakes.at) >= retakePause || w.Node(other.Owner()).Since.After(m.retakes.at) {
			m.retakes.count = 0
		}
		if m.retakes.count >= retakesInARow {
			continue
		}
		m.retakes = retakes{m.retakes.count + 1, l.Now}
		a := *mine
		a.Stamp = gossip.Stamp{Major: other.Epoch() + 1, Mid: string(c.cfg.ID), Minor: 1, Writer: string(c.writer)}
		a.Since, a.ReusedContainer, a.AcceptedAt, a.Restarts, a.StopFirst = mine.OwnedSince(), mine.ContainerID, l.Now, 0, false
		a.AuctionReason, a.Reason, a.WinReason = reason.New(reason.RanAllAlong, w.NameOf(other.Owner())).String(), "", ""
		c.put(a.Record, l.Now)
		l.Slots[k], w.Surpluses = c.index.Slot(k), nil
	}
}
