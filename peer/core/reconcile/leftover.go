package reconcile

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Leftover is a container that belongs to a dead node on the same host, together with the related records. The engine keeps the
// container running after its slot is placed elsewhere, so another agent on the host has to stop it.
type Leftover struct {
	runtime.Container
	Job               *record.Job        // the job that the container's labels name, or nil
	Slot              *record.Assignment // the record of the container's slot, or nil
	Gone              bool               // the container's node has left or was removed, and will not come back
	IncarnationsKnown bool               // a job that the table lacks is known to have been removed
	Now               time.Time
}

// WhyRemove returns why a dead node's container should be stopped and removed, or nil if it may stay. As long as the node may return, an
// exited container is kept for the usual log retention period.
func (o Leftover) WhyRemove() *reason.Reason {
	labels := o.Labels
	j := o.Job
	a := o.Slot
	switch {
	case j == nil || j.Incarnation() < labels.Incarnation:
		// The job was removed, or its record has not arrived yet.
		if o.IncarnationsKnown {
			return reason.New(reason.UnknownJob)
		}
		return nil
	case j.Incarnation() > labels.Incarnation, j.Removed:
		return reason.New(reason.JobRemoved)
	case o.State == runtime.Exited && o.Gone:
		return reason.New(reason.NodeGone)
	case o.State == runtime.Exited && o.Now.Sub(o.FinishedAt) > record.LogsKept:
		return reason.New(reason.LogsTooOld)
	case o.State == runtime.Exited:
		return nil
	case !j.Wants(labels.Slot), j.Lifecycle().Global: // the node is dead, and a global job wants no task there
		return reason.New(reason.SlotUnwanted)
	case a == nil || a.Owner() == labels.Node:
		// No other node has taken the slot.
		return nil
	case a.State == api.Running || a.State == api.Complete || j.Spec.StopFirst():
		return reason.New(reason.SlotTaken) // until the slot runs on its new owner, this instance may be the only one
	}
	return nil
}
