package status

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// An engine can stop or hang while the agent of its node lives. Its containers may go on, as with Docker's
// live-restore, or have ended, and nobody can start or stop any. The records of its tasks stay as they are, and
// users are told that nobody knows more. After [world.DriverGrace], tasks start elsewhere. Those with data do not: a
// second writer would be worse than a pause.

// whyUnknown says why nobody knows how an attempt stands, or returns nil: its engine does not answer, or its node
// does not keep its record up to date.
func whyUnknown(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	if a == nil || a.State.Final() || a.State == record.Awarded {
		return nil
	}
	return cmp.Or(whyEngineSilent(w, j, a), whyOwnerSilent(w, j, a))
}

// whyOwnerSilent says that the node of a wanted task is away, but does not count as dead yet, or that it is back and
// has yet to look at its containers. Its machine may have been switched off since it wrote the record.
func whyOwnerSilent(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	switch n := w.Node(a.Owner()); {
	case n.Alive && n.State != world.StateStarting, !w.Wants(j, a.Key.Slot), TaskState(w, j, a.Key) == api.Lost:
		return nil
	case n.Alive:
		return reason.FromText("node " + w.NameOf(n.ID) + " is starting")
	default:
		return reason.FromText(strings.TrimSuffix("node "+w.NameOf(n.ID)+" is away, "+n.Reason, ", "))
	}
}

// whyEngineSilent says that the engine which has an attempt does not answer, or returns nil.
func whyEngineSilent(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	n := w.Node(a.Owner())
	if len(n.LostDrivers) == 0 {
		return nil
	}
	driver := specBy(w, j, a.Hash).Driver
	since, lost := n.LostDrivers[driver]
	if !lost {
		return nil
	}
	code := reason.EngineSilent
	if !j.Lifecycle().Global && w.Wants(j, a.Key.Slot) && w.Bound(j, a.Key) != nil {
		code = reason.DataSilent
	}
	engine := strings.Replace("driver "+driver, "driver docker", "Docker", 1)
	return reason.New(code, engine, w.NameOf(n.ID), reason.Silence(w.Now.Sub(since)))
}

// driverFault says which drivers of a node do not work, why, and since when.
func driverFault(w *world.World, n *world.Node) string {
	var first time.Time
	for _, since := range n.LostDrivers {
		if first.IsZero() || since.Before(first) {
			first = since
		}
	}
	if first.IsZero() || n.Fault == "" {
		return n.Fault
	}
	return fmt.Sprintf("%s (since %s)", n.Fault, first.UTC().Format(time.RFC3339))
}
