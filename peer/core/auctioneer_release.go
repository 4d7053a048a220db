package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
)

// A slot that must never run twice is released before it is moved. A node that would take the slot refuses while its
// owner serves it (after_stop). The coordinator then asks the owner to release the slot. The owner stops the task and,
// when it is gone, writes so. Then the slot is unserved and is auctioned like any other. A single worker is offered to the
// waiting node first.
//
// If the owner does not answer, other nodes relay the request, since only the link to it may be broken. If the request is
// lost all the same, the next auction repeats it.

// maxRelays is how many nodes are asked to relay a release request. Each is only asked if the one before did not reach
// the owner.
const maxRelays = 3

// releaseRequests returns a stop request for each task that another node will accept only after its current container has
// stopped.
func (au *Auctioneer) releaseRequests(auction action.Auction, result bidding.Result, now time.Time) []action.Release {
	job := au.index.Job(auction.Job)
	if job == nil {
		return nil
	}

	var requests []action.Release
	for _, unplaced := range result.Unplaced {
		if !unplaced.Refused(bidding.CodeAfterStop) {
			continue
		}

		key := auctionSlotKey(auction, unplaced.Slot)
		assignment := au.index.Slot(key)
		if assignment == nil || !assignment.State.Live() {
			continue
		}

		// In a repair, the refusal means that the bidder sees the owner alive. The task then keeps running, unless it is stuck.
		w := au.view(now)
		mustStop := auction.Move || assignment.Stuck(job.Spec, now.Sub(w.SlotChangedAt(key)))
		if !mustStop {
			continue
		}

		requests = append(requests, action.Release{
			Key:   key,
			Epoch: assignment.Epoch(),
			Owner: assignment.Owner(),
			Job:   job.Stamp,
			Via:   au.pickRelays(assignment.Owner()),
		})
	}
	return requests
}

// nodeAwaitingStop returns the node that will accept the slot once its task has stopped, or "".
func nodeAwaitingStop(unplaced bidding.UnplacedSlot) api.NodeID {
	for _, response := range unplaced.Refusals {
		if response.Refusal.Code == bidding.CodeAfterStop {
			return response.Node
		}
	}
	return ""
}

// releaseFlow returns the flow that sends the requests, or nil if there are none.
func (au *Auctioneer) releaseFlow(requests []action.Release) *flow.Flow {
	if len(requests) == 0 {
		return nil
	}
	return au.flows.add(func(f *flow.Flow) {
		for _, request := range requests {
			au.askRelease(f, request)
		}
	})
}

// askRelease asks the owner of a slot to stop its task and release the slot. If the owner does not respond, other nodes
// relay the request.
func (au *Auctioneer) askRelease(f *flow.Flow, request action.Release) {
	err := f.Do(effect.AskRelease{Node: request.Owner, Release: request})
	if err == nil {
		return
	}

	for _, relay := range request.Via {
		err = f.Do(effect.AskRelease{Node: relay, Release: request})
		if err == nil {
			return
		}
	}
	au.log.WithError(err).WithField("task", request.Key.String()).Debug("failed to ask the task's node to stop it for a move")
}

// pickRelays picks up to maxRelays random live nodes that could forward a request to the target.
func (au *Auctioneer) pickRelays(target api.NodeID) []api.NodeID {
	var ids []api.NodeID
	for _, alive := range au.peers.Alive() {
		id := api.NodeID(alive)
		if id == target || id == au.cfg.ID {
			continue
		}
		if au.cfg.Cluster.Synced(id) {
			ids = append(ids, id)
		}
	}

	au.shuffle(ids)
	if len(ids) > maxRelays {
		return ids[:maxRelays]
	}
	return ids
}

// shuffle shuffles the IDs with the configured random source, so that simulations are reproducible.
func (au *Auctioneer) shuffle(ids []api.NodeID) {
	for i := range ids {
		remaining := len(ids) - i
		other := i + int(au.cfg.Random()*float64(remaining))
		ids[i], ids[other] = ids[other], ids[i]
	}
}
