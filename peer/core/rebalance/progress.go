package rebalance

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Progress returns the state of a task's move to another node, and the reason if it failed. A task's epoch rises each time
// it is assigned to a node, and move.Epoch is the one before the move.
func Progress(w *world.World, move Move) (api.MoveState, *reason.Reason) {
	job := w.Job(move.Key.Job)
	isWanted := job.WantsSlot(move.Key.Slot) && job.Incarnation() == move.Key.Incarnation
	assignment := w.AssignmentOf(move.Key)
	if !isWanted || assignment == nil {
		return api.MoveFailed, reason.New(reason.ChangedDuringMove)
	}

	if assignment.Epoch() <= move.Epoch {
		// The record of the new assignment has not arrived yet.
		return api.MoveBegun, nil
	}
	if assignment.Owner() == move.To {
		return progressOnTarget(w, assignment)
	}
	if assignment.Epoch() > move.Epoch+1 {
		// The assignment on the target node has already been replaced by a later one.
		return api.MoveFailed, reason.New(reason.MovedInstanceStopped, w.NameOf(move.To), assignment.AuctionReason)
	}

	// The slot went to a node other than the target.
	return api.MoveFailed, reason.New(reason.ChangedDuringMove)
}

// progressOnTarget returns the state of a move whose task is already assigned to the target node. For a failed move it
// also returns the reason.
func progressOnTarget(w *world.World, assignment *record.Assignment) (api.MoveState, *reason.Reason) {
	if assignment.Good() {
		return api.MoveDone, nil
	}

	target := assignment.Owner()
	if !assignment.State.Live() {
		return api.MoveFailed, reason.New(reason.MovedInstanceStopped, w.NameOf(target), assignment.Reason)
	}
	if !w.Node(target).Up() {
		return api.MoveFailed, reason.New(reason.MoveLostNode, w.NameOf(target))
	}
	return api.MoveBegun, nil
}

// AnyMoveInProgress reports whether a moved task has yet to prove healthy on its new node, for example after an
// interrupted rebalance.
func AnyMoveInProgress(w *world.World) bool {
	for _, job := range w.CurrentJobs() {
		for slot := range w.DesiredSlots(job) {
			assignment := w.AssignmentOf(job.Slot(slot))
			if assignment == nil || !assignment.OnRebalanceTrial() {
				continue
			}
			if w.Condition(job, assignment.Key) == world.Served {
				return true // the new node is alive, and is starting or running the task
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
