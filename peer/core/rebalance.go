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
const RebalanceWait = propagationTime

// AskToMove records a user's request to move a slot's attempt to the target node. If this node coordinates the job, the scheduler then
// auctions the slot with the given reason.
func (au *Auctioneer) AskToMove(k record.SlotKey, epoch uint64, target api.NodeID, why string, now time.Time) {
	if j := au.index.Jobs[k.Job]; j.Wants(k.Slot) && j.Incarnation() == k.Incarnation {
		au.memoryOf(k).Rebalancing = world.Rebalancing{Epoch: epoch, To: target, Why: why, Until: now.Add(RebalanceWait)}
	}
}

// MoveAnswer reports whether a request made with [Auctioneer.AskToMove] has finished. The refusal explains why the slot did not move,
// and is "" if the slot now has a later epoch.
func (au *Auctioneer) MoveAnswer(k record.SlotKey, epoch uint64, now time.Time) (finished bool, refusal string) {
	var request world.Rebalancing
	if m := au.memory[k]; m != nil {
		request = m.Rebalancing
	}

	a := au.index.Slot(k)
	switch {
	case a != nil && a.Epoch() > epoch:
		return true, ""
	case request.Epoch == epoch && request.Until.IsZero():
		// The auction has ended and will not be retried.
		return true, request.Refusal
	case au.auctions[k.Job], now.Before(request.Until):
		return false, ""
	}
	return true, cmp.Or(request.Refusal, reason.New(reason.MoveNotBegun, au.cfg.Name).String())
}

// MoveLot returns the lot for a dry auction that asks whether a move's target node would accept the task. The table alone does not show
// every reason for a refusal. It returns false if the job or the node no longer exists.
func (au *Auctioneer) MoveLot(move rebalance.Move, now time.Time) (bidding.Lot, bool) {
	j := au.index.Jobs[move.Key.Job]
	if !j.Wants(move.Key.Slot) {
		return bidding.Lot{}, false
	}
	lot, ok := au.dryLot(j, move.Key.Slot, "rebalance", now, func(n *world.Node) bool { return n.ID == move.To })
	lot.Call.MayPreempt = false
	return lot, ok
}

// restrictToTarget marks every candidate except the target of a rebalance as unsuitable. It does nothing for other auctions. Bids include
// temporary factors such as a missing image, so in an open auction the task's current node would usually win again.
func restrictToTarget(w *world.World, auction action.Auction, all []bidding.Candidate) {
	for i := range all {
		if auction.To != "" && all[i].ID != auction.To {
			all[i].Misfit = reason.New(reason.NotChosen, w.NameOf(auction.To)).String()
		}
	}
}

// endRebalancing records the result of a rebalance auction. The task runs fine where it is, so the auction is retried only if the
// refusal is temporary and ends before the request expires.
func (au *Auctioneer) endRebalancing(auction action.Auction, result bidding.Result, now time.Time) {
	m := au.memoryOf(record.SlotKey{Job: auction.Job, Incarnation: auction.Incarnation, Slot: auction.Slots[0]})
	expiry := m.Rebalancing.Until
	m.Rebalancing.Until, m.Rebalancing.Refusal = time.Time{}, ""
	for _, unplaced := range result.Unplaced {
		m.Rebalancing.Refusal = unplaced.Why
		if retryAt := now.Add(unplaced.After); unplaced.Retry == bidding.RetryAfter && retryAt.Before(expiry) {
			m.Rebalancing.Until, m.MoveAt = expiry, retryAt
		}
		if i := slices.IndexFunc(unplaced.Refusals, func(r bidding.NodeRefusal) bool { return r.Node == auction.To }); i >= 0 {
			m.Rebalancing.Refusal = unplaced.Refusals[i].Refusal.Reason
		}
	}
}

// emptyCheck is the interval between scans for nodes without tasks. Each scan visits all slots.
const emptyCheck = time.Minute

// emptyNodes is what a node remembers of the nodes that have no tasks.
type emptyNodes struct {
	since     map[api.NodeID]time.Time
	checkedAt time.Time
}

// noteEmpty periodically updates how long each node has been without tasks.
func (au *Auctioneer) noteEmpty(w *world.World) {
	if w.Now.Sub(au.empty.checkedAt) >= emptyCheck {
		au.empty = emptyNodes{rebalance.EmptySince(w, au.empty.since), w.Now}
	}
}
