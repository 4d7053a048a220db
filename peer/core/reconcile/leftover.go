package reconcile

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Leftover is a container of a dead node on this machine, and what this node knows about it.
type Leftover struct {
	runtime.Container
	Job               *record.Job
	Slot              *record.Assignment
	Gone              bool // its node has left or was removed, and will not come back
	IncarnationsKnown bool // as in Local
	Now               time.Time
}

// WhyEnd says why the table does not want the container where it is, or nil. An exited container
// is kept for its logs, as its node would keep it, while that node may come back.
func (o Leftover) WhyEnd() *reason.Reason {
	l, j, a := o.Labels, o.Job, o.Slot
	switch {
	case j == nil || j.Incarnation() < l.Life:
		if o.IncarnationsKnown {
			return reason.New(reason.UnknownJob)
		}
		return nil
	case j.Incarnation() > l.Life, j.Removed:
		return reason.New(reason.JobRemoved)
	case o.State == runtime.Exited && o.Gone:
		return reason.New(reason.NodeGone)
	case o.State == runtime.Exited && o.Now.Sub(o.FinishedAt) > record.LogsKept:
		return reason.New(reason.LogsTooOld)
	case o.State == runtime.Exited:
		return nil
	case !j.Wants(l.Slot), j.Lifecycle().Global: // the node is dead, and a global job wants no task there
		return reason.New(reason.SlotUnwanted)
	case a != nil && a.Owner() != l.Node && (a.State == api.Running || a.State == api.Complete || j.Spec.StopFirst()):
		return reason.New(reason.SlotTaken) // until it runs there, this copy may be the only one
	}
	return nil
}
