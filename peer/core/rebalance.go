package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/rebalance"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// RebalanceWait is how long a coordinator remembers a request to move a task. It is long enough for the records behind the request to
// arrive, and short enough that nothing moves long after the command has exited.
const RebalanceWait = spreadTime

// AskToMove notes that a user wants the attempt with that epoch at slot k moved to the node to. If this node coordinates the job, the
// plan auctions the slot. Why is the reason for that auction.
func (au *Auctioneer) AskToMove(k record.SlotKey, epoch uint64, to api.NodeID, why string, now time.Time) {
	if j := au.index.Jobs[k.Job]; j.Wants(k.Slot) && j.Incarnation() == k.Incarnation {
		au.memoryOf(k).Rebalancing = world.Rebalancing{Epoch: epoch, To: to, Why: why, Until: now.Add(RebalanceWait)}
	}
}

// MoveAnswer reports whether the request of [Auctioneer.AskToMove] is over, and if so why the slot has not moved. The refusal is "" if the
// slot has got a later attempt than that epoch.
func (au *Auctioneer) MoveAnswer(k record.SlotKey, epoch uint64, now time.Time) (over bool, refusal string) {
	var r world.Rebalancing
	if m := au.memory[k]; m != nil {
		r = m.Rebalancing
	}

	a := au.index.Slot(k)
	switch {
	case a != nil && a.Epoch() > epoch:
		return true, ""
	case r.Epoch == epoch && r.Until.IsZero():
		return true, r.Refusal
	case au.auctions[k.Job], now.Before(r.Until):
		return false, ""
	}
	return true, cmp.Or(r.Refusal, reason.New(reason.MoveNotBegun, au.cfg.Name).String())
}

// MoveLot returns the lot of a dry auction which asks whether the node that m names would take the task. The table does not say all
// that makes a node refuse. It returns false if the job or the node has gone.
func (au *Auctioneer) MoveLot(m rebalance.Move, now time.Time) (bidding.Lot, bool) {
	j := au.index.Jobs[m.Key.Job]
	if !j.Wants(m.Key.Slot) {
		return bidding.Lot{}, false
	}
	lot, some := au.dryLot(j, m.Key.Slot, "rebalance", now, func(n *world.Node) bool { return n.ID == m.To })
	lot.Call.MayPreempt = false
	return lot, some
}

// onlyChosen narrows the candidates of the auction a to the node that a rebalance has chosen, if it has. A bid also counts what soon
// passes, such as a missing image, so the node that runs the task would mostly win it again.
func onlyChosen(w *world.World, a action.Auction, all []bidding.Candidate) {
	for i := range all {
		if a.To != "" && all[i].ID != a.To {
			all[i].Misfit = reason.New(reason.NotChosen, w.NameOf(a.To)).String()
		}
	}
}

// endRebalancing records the result of a rebalance auction. The task runs fine where it is, so the auction is retried only if the
// refusal is temporary and ends before the request expires.
func (au *Auctioneer) endRebalancing(a action.Auction, result bidding.Result, now time.Time) {
	m := au.memoryOf(record.SlotKey{Job: a.Job, Incarnation: a.Incarnation, Slot: a.Slots[0]})
	until := m.Rebalancing.Until
	m.Rebalancing.Until, m.Rebalancing.Refusal = time.Time{}, ""
	for _, left := range result.Unplaced {
		m.Rebalancing.Refusal = left.Why
		if again := now.Add(left.After); left.Retry == bidding.RetryAfter && again.Before(until) {
			m.Rebalancing.Until, m.MoveAt = until, again
		}
		if i := slices.IndexFunc(left.Refusals, func(r bidding.NodeRefusal) bool { return r.Node == a.To }); i >= 0 {
			m.Rebalancing.Refusal = left.Refusals[i].Refusal.Reason
		}
	}
}

// emptyCheck is the pause between two looks for empty nodes. Each goes over all slots.
const emptyCheck = time.Minute

// emptyNodes is what a node remembers of the nodes that have no tasks.
type emptyNodes struct {
	since     map[api.NodeID]time.Time
	checkedAt time.Time
}

// noteEmpty notes since when nodes have been empty.
func (au *Auctioneer) noteEmpty(w *world.World) {
	if w.Now.Sub(au.empty.checkedAt) >= emptyCheck {
		au.empty = emptyNodes{rebalance.EmptySince(w, au.empty.since), w.Now}
	}
}
