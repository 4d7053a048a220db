package status

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// showAnonymous adds to t, which shows slot k of j, where its anonymous volumes are and how their migration stands.
func showAnonymous(w *world.World, t *api.Task, j *record.Job, k record.SlotKey) {
	set := policy.Anonymous(w).Following(j, k)
	if set == nil {
		return
	}

	// No node runs such a task, so a move is over when its volumes have arrived.
	if !w.IsToRun(j, k) && t.Home == "" {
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

	if awaited && t.State == api.Pending && w.IsToRun(j, k) {
		t.Reason = reason.Join(reason.New(reason.AnonymousFirst, reason.List(set.Paths()), from).String(), set.Error)
	}
}

// leftOn returns [api.Node.Leaves] for n.
func leftOn(w *world.World, n *world.Node) (all []string) {
	draining := n.Record != nil && n.Record.Draining
	if !draining && !n.Moving() {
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

// whyLeftOn returns the paths of the anonymous volumes that slot k of j leaves, or has left, on n, and why. Why is nil if there are none.
func whyLeftOn(w *world.World, j *record.Job, k record.SlotKey, n *world.Node) (paths []string, why *reason.Reason) {
	set, a := w.AnonymousOf(j, k), w.Slots(k)
	switch {
	case set == nil && a != nil && a.Owner() == n.ID:
		return whyUnrecorded(w, j, a)
	case set == nil:
		return nil, nil
	case set.Left != nil && set.Left.Node == n.ID:
		return set.Left.Paths, reason.FromText(set.Left.Why)
	case set.Node != n.ID:
		return nil, nil
	case policy.Anonymous(w).WhyStay(set) == nil && !w.IsToRun(j, k):
		return set.Paths(), reason.FromText(set.Error)
	}
	return set.Paths(), policy.Anonymous(w).WhyStay(set)
}

// whyUnrecorded is [whyLeftOn] for the attempt a, whose anonymous volumes the table does not know.
func whyUnrecorded(w *world.World, j *record.Job, a *record.Assignment) (paths []string, why *reason.Reason) {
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
