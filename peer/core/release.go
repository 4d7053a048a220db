package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A slot that must never run twice is released before it is moved. A node that would take the slot refuses while its owner serves it
// (after_stop). The coordinator then asks the owner to release the slot. The owner stops the task and, when it is gone, writes so. Then
// the slot is unserved and is auctioned like any other.
//
// If the owner does not answer, other nodes relay the request, since only the link to it may be broken. If the request is lost all the
// same, the next auction repeats it.

// maxRelays is how many nodes are asked to relay a release request. Each is only asked if the one before did not reach the owner.
const maxRelays = 3

// releases returns requests to stop the tasks that block a move. It includes each unplaced slot that a bidder would accept once the
// slot's current task has stopped.
func (au *Auctioneer) releases(a action.Auction, result bidding.Result) (out []action.Release) {
	for _, unplaced := range result.Unplaced {
		k := record.SlotKey{Job: a.Job, Incarnation: a.Incarnation, Slot: unplaced.Slot}
		old, j := au.index.Slot(k), au.index.Jobs[a.Job]
		if unplaced.Refused(bidding.CodeAfterStop) && old != nil && j != nil && old.State.Live() {
			out = append(out, action.Release{Key: k, Epoch: old.Epoch(), Owner: old.Owner(), Job: j.Stamp, Via: au.relays(old.Owner())})
		}
	}
	return out
}

// askRelease asks the owner of a slot to stop its task and release the slot. If the owner does not respond, other nodes relay the
// request.
func (au *Auctioneer) askRelease(f *flow.Flow, r action.Release) {
	err := f.Do(effect.AskRelease{Node: r.Owner, Release: r})
	for i := 0; err != nil && i < len(r.Via); i++ {
		err = f.Do(effect.AskRelease{Node: r.Via[i], Release: r})
	}
	if err != nil {
		au.log.WithError(err).WithField("task", r.Key.String()).Debug("failed to ask the task's node to stop it for a move")
	}
}

// relays picks up to maxRelays random live nodes that could forward a request to the target.
func (au *Auctioneer) relays(target api.NodeID) (out []api.NodeID) {
	for _, m := range au.peers.Alive() {
		if id := api.NodeID(m); id != target && id != au.cfg.ID && au.cfg.Cluster.Synced(id) {
			out = append(out, id)
		}
	}

	// Shuffle with the configured random source, so that simulations are reproducible.
	for i := range out {
		j := i + int(au.cfg.Random()*float64(len(out)-i))
		out[i], out[j] = out[j], out[i]
	}
	return out[:min(maxRelays, len(out))]
}
