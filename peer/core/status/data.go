package status

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// whyDataAway says that a slot waits for a secret, for a copy that it reads, or for the node that has its data or on which it
// was deployed, and how to start it elsewhere. It returns nil if the slot does not wait for that.
func whyDataAway(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if why := cmp.Or(w.WhyNoSecret(j), w.WhyNoReplica(j, k)); why != nil {
		return why
	}
	h := w.DataAway(j, k)
	switch {
	case h == nil && w.Holders(j, k) == nil:
		return whyDeployedElsewhere(w, j)
	case h == nil:
		return nil
	case h.Sidecar, h.Why.Is(reason.OldPrimaryMayWrite), h.Why.Is(reason.OldPrimaryStops):
		return h.Why
	case h.Of != record.SlotKey{}:
		j, k = w.Job(h.Of.Job), h.Of
	}
	how, way := reason.New(reason.StartsWithout, k), w.AdviseReplica(k)
	if without := w.AdviseEmpty(j, k); way != nil && without != nil {
		way = reason.New(reason.OneAndOther, way, without)
	}
	if h.Why.Is(reason.OnlyReplicas) && way != nil {
		return reason.New(reason.OneAndOther, h.Why, way)
	}
	warning := whyUnfenced(w, j, k)
	if len(h.Nodes) == 0 && warning != nil {
		return reason.New(reason.OneAndOther, reason.New(reason.DataApart, h.Why, k), warning)
	}
	if len(h.Nodes) == 0 {
		return reason.New(reason.DataApart, h.Why, k)
	}
	if h.Fenced {
		how = reason.New(reason.StartsIfSure, k)
	} else if way != nil {
		how = way
	} else if old, hint := w.LiveOldData(j, k, w.OldDataOf(j, k)); hint != nil {
		how = reason.New(reason.OneAndOther, old, hint)
	}
	if !h.Fenced && way == nil && !j.Lifecycle().Global {
		how = reason.New(reason.OneAndOther, wayPutBack(w, j, k, h.Nodes[0]), how)
	}
	if warning != nil {
		how = reason.New(reason.OneAndOther, warning, how)
	}
	if soon := whyNotTaken(w, j, k); soon != nil && !(soon.Is(reason.FailsOver) && w.AdviseReplica(k).Is(reason.ReplicaDamaged)) {
		how = reason.New(reason.OneAndOther, soon, how)
	}
	last := w.Node(h.Nodes[0])
	for _, id := range h.Nodes {
		if n := w.Node(id); n.Member && !n.Left && n.AbsentSince.After(last.AbsentSince) {
			last = n
		}
	}
	if last.Left || !last.Member {
		return reason.New(reason.DataLeft, h.Why, how)
	}
	return reason.New(reason.DataGone, h.Why, last.AbsentSince.UTC().Format(time.RFC3339), how)
}

// whyDataStays says why a slot stays on its node although that drains or leaves, or nil.
func whyDataStays(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	if why := whyNotSent(w, j, a); why != nil {
		return why
	}
	h := w.Holders(j, a.Key)
	if h == nil || !w.Node(a.Owner()).Moving() || !slices.Contains(w.Candidates(h), a.Owner()) {
		return nil
	}
	if h.Sidecar {
		return whyGuestStays(w, j, a)
	}
	of := cmp.Or(h.Of, a.Key)
	why := cmp.Or(w.WhyNotMigratable(jobOf(w, j, of), of), reason.FromText(a.MigrationError))
	if why == nil {
		return nil // its node copies the data, and it follows them
	}
	if strings.Contains(why.String(), reason.AdviceToMove) { // which is better advice than to copy the data by hand
		return reason.New(reason.StaysSince, why)
	}
	return reason.New(reason.DataStays, h.Why, why, of.Job, of)
}

// jobOf returns the job of slot k, which is j or shares a network with it.
func jobOf(w *world.World, j *record.Job, k record.SlotKey) *record.Job {
	if k.Job == j.Spec.Name {
		return j
	}
	return w.Job(k.Job)
}
