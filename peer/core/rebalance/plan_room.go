package rebalance

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/bidding/room"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file is the first part of [Plan]: the moves that let waiting tasks start.

// makeRoom applies the moves that free capacity for waiting tasks, and returns them. It also adds the
// waiting tasks to the model, so that later moves do not take their capacity.
func (c *cluster) makeRoom(w *world.World, waiters []*capacity.Waiter, s scope) []Move {
	// The queue is that of the last tick.
	waiters = slices.DeleteFunc(slices.Clone(waiters), func(t *capacity.Waiter) bool { return !w.MayGetRoom(t.Job, t.Key) })
	if len(waiters) == 0 {
		return nil
	}

	byName := map[string]*job{}
	var movable []*record.Job
	for _, j := range c.jobs {
		byName[j.Spec.Name] = j
		movable = append(movable, j.Job)
	}
	l := newLayout(w, waiters, movable, s)

	var moves []Move
	hopeless := map[string]bool{}
	for _, waiter := range blockedWaiters(w, waiters) {
		if hopeless[waiter.Key.Job] {
			continue
		}

		// Prefer the node that the task's reason names, which keeps the freed capacity.
		named := w.RoomFor(waiter.Key).Node
		node, steps := l.planRoom(waiter, room.MaxMoves, func(id api.NodeID) bool { return id == named })
		if node == nil {
			node, steps = l.planRoom(waiter, room.MaxMoves, anyNode)
		}
		if node == nil {
			hopeless[waiter.Key.Job] = true
			continue
		}

		for _, step := range steps {
			j := byName[step.Task.Job.Name]
			move := c.withScores(j, l.moveOf(step, waiter.Key))
			moves = append(moves, move)
			c.apply(j, move)
			step.Apply()
		}

		l.reserve(waiter.Seat.Node, api.Resources{}.Sub(waiter.Seat.Held))
		node.Add(l.job(waiter.Job))
		c.claim(node.ID, waiter.Key, waiter.Job.Spec.Resources)
	}

	for _, waiter := range waiters {
		c.claim(waiter.Seat.Node, waiter.Key, waiter.Seat.Held)
	}
	return moves
}

// withScores returns the move with both nodes' scores, and with the task's epoch after the earlier moves.
func (c *cluster) withScores(j *job, move Move) Move {
	for _, t := range j.tasks[move.From] {
		if t.slot == move.Key.Slot {
			move.Epoch = t.epoch
			move.FromScore = j.currentBid(t, c.byID[move.From]).score
			move.ToScore = j.offerOf(c.byID[move.To], c.byID[move.From], t).score
		}
	}
	return move
}

// claim sets resources aside for a waiting task, if the node is up.
func (c *cluster) claim(id api.NodeID, key record.SlotKey, resources api.Resources) {
	if n := c.byID[id]; n != nil {
		n.ledger = n.ledger.With(bidding.Claim{Job: key.Job, Incarnation: key.Incarnation, Slot: key.Slot, Resources: resources})
		n.version++
	}
}
