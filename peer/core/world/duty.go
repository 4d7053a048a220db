package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A Duty is work that one node should do for the cluster, with the order in which nodes take it on. Nodes that see
// different members may each come first, so the work must do no harm if it is done twice. A node whose view is not
// current takes no turn.
type Duty struct {
	self  api.NodeID
	ranks []api.NodeID
	stale bool
}

// Duty returns the duty with that key, among the nodes that read records of that format: see [Ranks]. A released key
// must not change, or nodes of different releases would disagree on the order.
func (w *World) Duty(key string, format int) Duty {
	return Duty{w.Self, Ranks(key, format, w.Nodes), !w.IsCurrent()}
}

// JobDuty returns the duty of coordinating j: see [World.Ranks]. A job that runs at most once has only one possible coordinator, so
// that node may act even with a stale view.
func (w *World) JobDuty(j *record.Job) Duty {
	return Duty{w.Self, w.Ranks(j), !w.IsCurrent() && !j.Lifecycle().AtMostOnce}
}

// IsFirst reports whether the duty is up to this node.
func (d Duty) IsFirst() bool { return d.Turn() == 0 }

// Turn returns how many nodes come before this one, or -1 if it takes no turn.
func (d Duty) Turn() int {
	if d.stale {
		return -1
	}
	return slices.Index(d.ranks, d.self)
}

// TurnAfter is like [Duty.Turn] after that many tries, each of which has sent the first node to the end of the order.
func (d Duty) TurnAfter(tries int) int {
	turn, n := d.Turn(), len(d.ranks)
	if turn < 0 {
		return -1
	}
	return (turn + n - tries%n) % n
}

// IsShared reports whether more than one node takes a turn.
func (d Duty) IsShared() bool { return len(d.ranks) > 1 }

// IsCurrent reports whether this node's view is current. If it is not, other nodes may have done things of which this one has yet to
// hear. It then looks after its own tasks, and acts for nobody else.
func (w *World) IsCurrent() bool { return w.Stale == nil }

// WhyJobStale returns why this node's view is too old to coordinate j, or nil. No view is too old for a job whose tasks only one node
// awards, nor for one that was created when this node was back already.
func (w *World) WhyJobStale(j *record.Job) *reason.Reason {
	if w.IsCurrent() || j.Lifecycle().AtMostOnce {
		return nil
	}
	if created := j.Incarnation(); created > w.StaleSince.UnixMilli() && created <= w.Now.UnixMilli() {
		return nil
	}
	return w.Stale
}

// WhySlotStale is like [World.WhyJobStale] for the auction of the unserved slot k. That also goes ahead if the slot belongs to one node,
// or if its last owner is there: a node's own tasks start again whatever its view.
func (w *World) WhySlotStale(j *record.Job, k record.SlotKey) *reason.Reason {
	why := w.WhyJobStale(j)
	if why == nil || j.Lifecycle().Global {
		return nil
	}

	if a := w.Slots(k); a != nil {
		if owner := w.Node(a.Owner()); owner.Up() && !owner.Unsynced {
			return nil
		}
	}
	return why
}
