package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// In a partition each side replaces the tasks of the other. The replacements have higher epochs, so their records win when the partition
// heals. But the task that ran all along should stay. So a node whose record has lost reclaims the slot: it writes the record of a new
// attempt that runs in the container that it has. To all other nodes, also those of earlier releases, that is an attempt like any other,
// and the replacement stops for it. The node decides that alone, and waits for nobody.
//
// Of two attempts, the older one is on the node that has had the slot since the lower epoch, see [record.Assignment.Since]. The new
// record keeps that epoch, so the node with the replacement does not reclaim the slot in turn.

// Others may take a node for dead although its records reach them, and replace its tasks again and again. So a node reclaims a slot only
// reclaimsInARow times, unless reclaimPause has passed since the last time, or the other node has been away.
const (
	reclaimsInARow = 3
	reclaimPause   = time.Minute
)

// reclaims says how often in a row a node has reclaimed a slot after a partition, and when it last did.
type reclaims struct {
	count int
	at    time.Time
}

// yieldToStarted gives up the displaced tasks whose replacements have started. It is called after a boot: no agent has looked after
// these tasks, and the replacements have served.
func (t *Tasks) yieldToStarted(now time.Time) {
	maps.DeleteFunc(t.index.Displaced, func(k record.SlotKey, _ *record.Assignment) bool {
		other := t.index.Slot(k)
		return other == nil || !other.StartedAt.IsZero() && !isNewSpare(other, now)
	})
}

// isNewSpare reports whether a, which may be nil, is a spare that yields to the original task even after a boot. A node whose address
// changes is silent for a few seconds, and then boots again with its tasks.
func isNewSpare(a *record.Assignment, now time.Time) bool {
	return a != nil && a.AuctionKind == reason.KindSpare && now.Sub(a.AcceptedAt) < time.Minute
}

// recallDisplaced finds the tasks that new spares displaced while the previous boot was stopping. Only their containers are left to go by.
func (t *Tasks) recallDisplaced(now time.Time) {
	for i := range t.machine.listing.Containers {
		container := &t.machine.listing.Containers[i]
		k := container.Key()
		other := t.index.Slot(k)
		if container.State != runtime.Running || t.index.Displaced[k] != nil || !isNewSpare(other, now) || other.Owner() == t.cfg.ID {
			continue
		}

		mine := t.attemptOf(container)
		mine.Health = container.Health
		if mine.Good() {
			t.index.Displaced[k] = mine
		}
	}
}

// reclaim decides once about each attempt of this node that another node's record has displaced (l.Displaced), and writes a record with a
// higher epoch for each whose task is to stay. It puts the new records into l, too.
func (t *Tasks) reclaim(w *world.World, l *reconcile.State) {
	sidecar := func(k record.SlotKey) int { // a sidecar stays only if its network owner does, so owners come first
		if j := l.Jobs[k.Job]; j != nil && j.Spec.NetworkOf() != "" {
			return 1
		}
		return 0
	}

	ownersFirst := func(a, b record.SlotKey) int {
		return cmp.Or(sidecar(a)-sidecar(b), cmp.Compare(a.Record(), b.Record()))
	}

	for _, k := range slices.SortedFunc(maps.Keys(l.Displaced), ownersFirst) {
		if l.Busy[k] {
			continue // and nothing is stopped meanwhile
		}

		mine, other := l.Displaced[k], l.Slots[k]
		delete(t.index.Displaced, k)
		if other == nil || !l.Outlasts(mine, other) {
			continue
		}

		// Reclaiming must not undo a failover or a move: the task would continue on outdated data.
		if t.faults.Bug != planted.ReclaimsAnySlot && !w.MayReclaim(l.Jobs[k.Job], mine) {
			continue
		}
		if !t.countReclaim(w, other) {
			continue
		}

		a := *mine
		a.Stamp = gossip.Stamp{Major: other.Epoch() + 1, Mid: string(t.cfg.ID), Minor: 1, Writer: string(t.writer)}
		a.Since = mine.OwnedSince()
		a.ReusedContainer = mine.ContainerID
		a.AcceptedAt = l.Now
		a.Restarts = 0
		a.StopFirst = false
		a.SetAuctionReason(reason.New(reason.RanAllAlong, w.NameOf(other.Owner())))
		a.SetReason(nil)
		a.WinReason = ""
		t.table.put(a.Record, l.Now)
		l.Slots[k], w.Surpluses = t.index.Slot(k), nil
	}
}

// countReclaim reports whether this node may reclaim the slot from the attempt other, and counts the reclaim if so. Reclaims from spares
// are not limited, because each spare requires a new period of silence, which is damped already.
func (t *Tasks) countReclaim(w *world.World, other *record.Assignment) bool {
	if other.AuctionKind == reason.KindSpare {
		return w.Bug != planted.YieldsToSpares
	}

	m := t.stateOf(other.Key)
	if w.Now.Sub(m.reclaims.at) >= reclaimPause || w.Node(other.Owner()).Since.After(m.reclaims.at) {
		m.reclaims.count = 0
	}
	if m.reclaims.count >= reclaimsInARow {
		return false
	}
	m.reclaims = reclaims{m.reclaims.count + 1, w.Now}
	return true
}
