package rebalance

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Progress returns the state of a move that a coordinator has started. For a failed move it also returns the reason.
func Progress(w *world.World, move Move) (api.MoveState, *reason.Reason) {
	job := w.Job(move.Key.Job)
	isWanted := job.Wants(move.Key.Slot) && job.Incarnation() == move.Key.Incarnation
	attempt := w.AssignmentOf(move.Key)
	if !isWanted || attempt == nil {
		return api.MoveFailed, reason.New(reason.ChangedDuringMove)
	}

	if attempt.Epoch() <= move.Epoch {
		// The record of the new attempt has not arrived yet.
		return api.MoveBegun, nil
	}
	if attempt.Owner() == move.To {
		return progressOnTarget(w, attempt)
	}
	if attempt.Epoch() > move.Epoch+1 {
		// The attempt on the target node has already been replaced by a later one.
		return api.MoveFailed, reason.New(reason.MovedInstanceStopped, w.NameOf(move.To), attempt.AuctionReason)
	}

	// The slot went to a node other than the target.
	return api.MoveFailed, reason.New(reason.ChangedDuringMove)
}

// progressOnTarget returns the state of a move whose new attempt is on the target node, and the reason if it failed.
func progressOnTarget(w *world.World, attempt *record.Assignment) (api.MoveState, *reason.Reason) {
	if attempt.Good() {
		return api.MoveDone, nil
	}

	target := attempt.Owner()
	if !attempt.State.Live() {
		return api.MoveFailed, reason.New(reason.MovedInstanceStopped, w.NameOf(target), attempt.Reason)
	}
	if !w.Node(target).Up() {
		return api.MoveFailed, reason.New(reason.MoveLostNode, w.NameOf(target))
	}
	return api.MoveBegun, nil
}

// AnyMoveInProgress reports whether any move is still waiting for its new instance to prove healthy, for example after an interrupted rebalance.
func AnyMoveInProgress(w *world.World) bool {
	for _, job := range w.CurrentJobs() {
		for slot := range w.Wanted(job) {
			attempt := w.AssignmentOf(job.Slot(slot))
			if attempt == nil || !attempt.OnRebalanceTrial() {
				continue
			}
			if w.Condition(job, attempt.Key) == world.Served {
				return true
			}
		}
	}
	return false
}

// OutdatedNodes returns the sorted names of the live nodes that run release 0.3.0 or earlier. Rebalancing is unsafe with such a node: it
// would stop the old instance before the new one has proved healthy, or roll a job back because a move failed.
func OutdatedNodes(w *world.World) (names []string) {
	for id, n := range w.Nodes {
		if n.Alive && !n.CanRead(api.FormatFour) {
			names = append(names, w.NameOf(id))
		}
	}
	slices.Sort(names)
	return names
}
