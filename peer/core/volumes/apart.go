package volumes

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Data overrides anti-affinity groups once it is on a node. This file keeps it from being sent to a
// node that another job of the group uses.

// whyMoveNotApart returns a reason if a group of one of the migrating tasks rules out the node, or nil.
func whyMoveNotApart(w *world.World, move action.Migrate, node api.NodeID) *reason.Reason {
	why := w.WhySlotsNotApart(node, move.Slots)
	if why == nil || move.Forced {
		return nil
	}

	hasCopies := w.Index.HasCopies(move.VolumeGroup, w.Node(node).Engine())
	for _, key := range move.Slots {
		job := w.Job(key.Job)
		if pin := w.ActivePin(job, key); pin != nil && pin.Node == node {
			return nil // the volumes join the task's host directories
		}

		// The copy may be the only usable data of a task that cannot start.
		if move.To == node && hasCopies && job != nil && job.WantsSlot(key.Slot) && w.Condition(job, key) == world.Unserved {
			return nil
		}
	}
	return why
}

// checkMoveApart returns an error if a user's move would put the slot beside another job of its group.
// A task whose data is unreachable may go anywhere.
func checkMoveApart(w *world.World, key record.SlotKey, target api.NodeID) error {
	job := w.Job(key.Job)
	if job == nil || target == "" {
		return nil
	}
	current := w.PreferredNodes(job, key)
	if current == nil || !w.AnyUp(current) || slices.Contains(current.Nodes, target) {
		return nil
	}

	group := policy.Moves(w).GroupFrom([]record.SlotKey{key}, w.Node(current.Nodes[0]).Engine())
	why := whyMoveNotApart(w, action.Migrate{VolumeGroup: group, To: target}, target)
	if why == nil {
		return nil
	}
	return api.Errorf(api.NotMovable, "node %s %s", w.NameOf(target), why).
		WithHint("choose another node, or take one of the jobs out of the group")
}

// apartFirst splits the nodes into those that no other job of the slots' groups uses, and the rest.
// It leaves out an empty list.
func apartFirst(w *world.World, nodes []api.NodeID, slots []record.SlotKey) [][]api.NodeID {
	var apart, shared []api.NodeID
	for _, id := range nodes {
		if w.WhySlotsNotApart(id, slots) == nil {
			apart = append(apart, id)
		} else {
			shared = append(shared, id)
		}
	}
	return slices.DeleteFunc([][]api.NodeID{apart, shared}, func(list []api.NodeID) bool { return len(list) == 0 })
}
