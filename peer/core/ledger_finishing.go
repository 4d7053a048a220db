package core

import (
	"cmp"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// The finishing instance of a move that spreads replicas holds its capacity only until a task needs it. The table does not show
// such an instance, so bids that leave it out agree with the queue and the forecasts.

// offered returns the ledger by which this node bids, and the claims of the finishing instances, which that ledger leaves out.
func (l *Ledger) offered() (ledger bidding.Ledger, finishing []bidding.Claim) {
	ledger, _ = l.Committed()
	for _, instance := range slices.SortedFunc(maps.Values(l.finishing), keepFirst) {
		if !instance.WasSpread {
			continue
		}

		claim := claimOfContainer(&instance.Labels)
		task := l.index.Slot(record.SlotKey{Job: claim.Job, Incarnation: claim.Incarnation, Slot: claim.Slot})
		if task != nil && task.Involves(l.cfg.ID) {
			continue // the slot has returned
		}

		ledger = ledger.Without(claim.Job, claim.Incarnation, claim.Slot)
		finishing = append(finishing, claim)
	}
	return ledger, finishing
}

// keepFirst orders finishing instances so that a new task interrupts as few as possible.
func keepFirst(a, b world.Finishing) int {
	return cmp.Or(
		bidding.FalseFirst(!a.AwaitsRequests(), !b.AwaitsRequests()),
		cmp.Compare(a.Labels.Resources.Memory, b.Labels.Resources.Memory),
		cmp.Compare(a.Labels.Resources.CPUs, b.Labels.Resources.CPUs),
		cmp.Compare(a.Labels.Task().String(), b.Labels.Task().String()),
	)
}

// usage returns the capacity that this node offers to new tasks, and how many tasks it has.
func (l *Ledger) usage() (free api.Resources, tasks int) {
	ledger, _ := l.offered()
	return ledger.Free(), l.cache.tasks
}

// interrupt ends the wait of the finishing instances with these claims. The next tick stops them.
func (l *Ledger) interrupt(claims []bidding.Claim) {
	l.finishing = maps.Clone(l.finishing)
	for id, instance := range l.finishing {
		isOwn := func(claim bidding.Claim) bool { return claim.String() == instance.Labels.Task().String() }
		if slices.ContainsFunc(claims, isOwn) {
			instance.Interrupted = true
			l.finishing[id] = instance
		}
	}
}
