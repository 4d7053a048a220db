package world

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// DriverGrace is how long tasks stay on a node whose driver stopped working.
const DriverGrace = time.Minute

// WhyMove says why a slot that runs as wanted should run on another node, or nil. A slot with data
// runs where they are, whatever becomes of the node.
func (w *World) WhyMove(j *record.Job, a *record.Assignment) *reason.Reason {
	h := w.Holders(j, a.Key)
	if h != nil {
		switch has := slices.Contains(h.Nodes, a.Owner()); {
		case !has && w.AnyUp(h):
			return h.Why
		case !has, slices.Contains(w.Candidates(h), a.Owner()):
			return nil
		}
	}
	if n := w.Node(a.Owner()); n.Moving() {
		return reason.New(reason.NodeMoving, n.NameOr("node"), n.State)
	}
	if why := w.WhyDriverLost(j, a); why != nil || h != nil {
		return why
	}
	return w.WhyMisplaced(j, a)
}

// WhyDriverLost says that the owner of a slot has long been unable to use its driver, or nil.
// Then a task that runs has to go elsewhere, and one that is starting will not come to run.
func (w *World) WhyDriverLost(j *record.Job, a *record.Assignment) *reason.Reason {
	since, lost := w.Node(a.Owner()).LostDrivers[j.Spec.Driver]
	if !lost || w.Now.Sub(since) < DriverGrace {
		return nil
	}
	return reason.New(reason.DriverLost, j.Spec.Driver)
}

// WhyUnserved says why a slot is unserved; a is its record, or nil.
func (w *World) WhyUnserved(j *record.Job, a *record.Assignment) *reason.Reason {
	switch {
	case a == nil:
		return reason.FromText(reason.FirstPlacement)
	case a.Declined:
		return reason.New(reason.AwardDeclined, a.Reason)
	case a.State == api.Failed:
		return reason.New(reason.AttemptFailed, a.Ran(), a.Reason)
	case !a.State.Live():
		return reason.New(reason.TaskWas, a.State)
	}
	n := w.Node(a.Owner())
	who := n.NameOr("node " + n.ID.Short())
	switch {
	case n.Left:
		return reason.New(reason.OwnerLeft, who)
	case n.At(w.Now, time.Duration(j.Spec.FailoverAfter)) != Gone:
		return reason.New(reason.OwnerLate, who)
	case n.Reason == "":
		return reason.New(reason.OwnerFailed, who)
	}
	return reason.New(reason.OwnerFailedAs, who, n.Reason, n.AbsentSince.UTC().Format("15:04:05.000Z"))
}
