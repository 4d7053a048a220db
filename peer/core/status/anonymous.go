package status

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// showAnonymous adds the location and the migration status of the slot's anonymous volumes to the API task.
func showAnonymous(w *world.World, t *api.Task, j *record.Job, k record.SlotKey) {
	set := policy.Anonymous(w).Following(j, k)
	if set == nil {
		return
	}

	// A task that should not run has no node, so show where its volumes are. Its move is complete once they arrive.
	if !w.IsRunningOrDue(j, k) && t.Home == "" {
		t.Home = set.Node
	}

	from := w.NameOf(set.Node)
	awaited := policy.Anonymous(w).AwaitsMove(j, k)
	switch {
	case set.Error != "" && set.MoveTo != "":
		t.Stays = reason.New(reason.NotMigratedYet, w.NameOf(set.MoveTo), set.Error, k, from).String()
	case set.Error != "" && awaited:
		t.Stays = reason.New(reason.CannotMove, set.Error).String()
	}

	if awaited && t.State == api.Pending && w.IsRunningOrDue(j, k) {
		t.Reason = reason.Join(reason.New(reason.AwaitsAnonymousCopy, reason.List(set.Paths()), from).String(), set.Error)
	}
}

// describeVolumesLeftOn returns a message for each task that leaves anonymous volumes behind on a draining or leaving node. The result is
// used for [api.Node.Leaves].
func describeVolumesLeftOn(w *world.World, n *world.Node) (all []string) {
	draining := n.Record != nil && n.Record.Draining
	if !draining && !n.IsEvacuating() {
		return nil
	}

	for _, j := range w.Index.SortedJobs() {
		for i := range j.Spec.Replicas {
			k := j.Slot(i)
			if paths, why := whyLeftOn(w, j.ForSlot(i), k, n); why != nil {
				all = append(all, reason.New(reason.AnonymousStay, k, reason.List(paths), w.NameOf(n.ID), why).String())
			}
		}
	}
	return all
}

// whyLeftOn returns the paths of the anonymous volumes that the slot has left or will leave behind on the node, and the reason. The reason
// is nil if nothing is left behind.
func whyLeftOn(w *world.World, j *record.Job, k record.SlotKey, n *world.Node) (paths []string, why *reason.Reason) {
	set, a := w.AnonymousOf(j, k), w.Slots(k)
	switch {
	case set == nil && a != nil && a.Owner() == n.ID:
		return whyUnrecorded(w, j, a)
	case set == nil:
		return nil, nil
	case set.Left != nil && set.Left.Node == n.ID:
		// The task has already moved without these volumes.
		return set.Left.Paths, reason.FromText(set.Left.Why)
	case set.Node != n.ID:
		return nil, nil
	case policy.Anonymous(w).WhyStay(set) == nil && !w.IsRunningOrDue(j, k):
		// The volumes of this idle task can move, so only a migration error keeps them here.
		return set.Paths(), reason.FromText(set.Error)
	}
	return set.Paths(), policy.Anonymous(w).WhyStay(set)
}

// whyUnrecorded handles a task whose anonymous volumes are not recorded in the table. It returns the paths of the volumes that a move would
// leave behind, and the reason. The reason is nil if there is nothing to report.
func whyUnrecorded(w *world.World, j *record.Job, a *record.Assignment) (paths []string, why *reason.Reason) {
	// Skip a task that never started, and a slot that does have a record on a node that can move anonymous volumes.
	if a.StartedAt.IsZero() || w.Index.Anonymous[a.Key.Pin()].Exists() && w.Node(a.Owner()).MovesAnonymous {
		return nil, nil
	}

	paths = w.UnrecordedPaths(j, a)
	if len(paths) == 0 || j.Lifecycle().Batch || j.Lifecycle().Global {
		return nil, nil
	}

	if !w.Node(a.Owner()).MovesAnonymous {
		return paths, reason.New(reason.AnonymousOldNode, w.NameOf(a.Owner()))
	}
	return paths, reason.New(reason.AnonymousUnknown)
}
