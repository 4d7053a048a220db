package volumes

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// OnlyAnonymous returns the slot's anonymous volumes if their node is up and nothing else ties the slot to a node. Otherwise it returns
// nil.
func OnlyAnonymous(w *world.World, k record.SlotKey) *record.AnonymousSet {
	j := w.Job(k.Job).ForSlot(k.Slot)
	set := w.AnonymousOf(j, k)
	if set == nil || !w.Node(set.Node).Up() || w.Holders(j, k) != nil || len(policy.Recovery(w).OldDataOf(j, k)) > 0 {
		return nil
	}
	return set
}

// MoveAnonymous returns the record that asks the node with the slot's anonymous volumes to hand the task over to the target. If the target
// already has the volumes, the record cancels any pending move.
func (m *Manager) MoveAnonymous(k record.SlotKey, target api.NodeID, withoutData bool, now time.Time) ([]gossip.Record, error) {
	w := m.host.World(now)
	set := OnlyAnonymous(w, k)
	if set == nil {
		return nil, api.Errorf(api.NotMovable, "the volumes of %s changed during the request", k).WithHint("try again")
	}
	if err := refuseAnonymousMove(w, k, set, target); err != nil {
		return nil, err
	}

	next := *m.index.Anonymous[k.Pin()]
	next.MoveTo = target
	next.WithoutData = withoutData
	if target == set.Node {
		next.MoveTo = ""
		next.WithoutData = false
	}
	next.Error = ""
	next.GivenUp = false
	next.Stamp = m.writer.Next(next.Stamp)

	r, err := next.Record(now)
	return []gossip.Record{r}, err
}

// refuseAnonymousMove returns an error for the user if the slot cannot move to the target with its anonymous volumes.
func refuseAnonymousMove(w *world.World, k record.SlotKey, set *record.AnonymousSet, target api.NodeID) error {
	misfit := w.WhyConstraintUnmet(w.Job(k.Job), w.Node(target))
	switch {
	case target == set.Node: // canceling a move is always allowed
		return nil
	case target == "":
		return api.Errorf(api.NotMovable, "a target node is required: %s is up and has the data of %s", w.NameOf(set.Node), k).
			WithHint(reason.TryMoveWithData, k)
	case policy.Moves(w).IsRunningAtMostOnce(w.Job(k.Job), k):
		return api.Errorf(api.NotMovable, "%s runs at most once and is still using its volumes", k).WithHint("move the task after it exits")
	case misfit != nil:
		return api.Errorf(api.NotMovable, "%s %s", w.NameOf(target), misfit).WithHint(reason.TryConstraint, k.Job)
	case policy.Anonymous(w).WhyMigrationUnsupported() != nil:
		return api.Errorf(api.NotMovable, "%s", policy.Anonymous(w).WhyMigrationUnsupported()).WithHint("upgrade all nodes, then move the task")
	case w.DrainTimedOut(w.Node(set.Node)):
		return api.Errorf(api.NotMovable, "cannot copy data from %s because its drain was forced", w.NameOf(set.Node)).
			WithHint("resume the node before moving the task: orch node resume %s", w.NameOf(set.Node))
	}
	return nil
}

// DescribeAnonymousMove tells users whether the slot's anonymous volumes will follow when it moves to the target with its other data. It
// returns "" if there is no target, or if the slot has no anonymous volumes on another node.
func DescribeAnonymousMove(w *world.World, k record.SlotKey, target api.NodeID) string {
	j := w.Job(k.Job).ForSlot(k.Slot)
	set := w.AnonymousOf(j, k)
	if set == nil || target == "" || set.Node == target {
		return ""
	}

	paths, from := reason.List(set.Paths()), w.NameOf(set.Node)
	switch why := policy.Anonymous(w).WhyStay(set); {
	case !w.Node(set.Node).Up():
		return reason.New(reason.AnonymousStay, k, paths, from, "that node is down").String()
	case why != nil:
		return reason.New(reason.AnonymousStay, k, paths, from, why).String()
	}
	return reason.New(reason.AnonymousCopied, paths, w.NameOf(target)).String()
}
