package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A Duty is work that one node should do for the whole cluster, together with the order in which nodes take it on. Nodes that see different
// members may each believe that they come first, so the work must be safe to do twice. A node with a stale view takes no turn.
type Duty struct {
	self  api.NodeID
	ranks []api.NodeID
	stale bool
}

// Duty returns the duty identified by the key. Only nodes that can read the given record format take part, see [Ranks]. A key must never
// change once it has shipped, or nodes of different versions would disagree on the order.
func (w *World) Duty(key string, format int) Duty {
	return Duty{w.Self, Ranks(key, format, w.Nodes), !w.IsCurrent()}
}

// JobDuty returns the duty of coordinating the job, see [World.Ranks]. A job that runs at most once has only one possible coordinator, so
// that node may act even with a stale view.
func (w *World) JobDuty(j *record.Job) Duty {
	return Duty{w.Self, w.Ranks(j), !w.IsCurrent() && !j.Lifecycle().AtMostOnce}
}

// IsFirst reports whether this node is first in line to perform the duty.
func (d Duty) IsFirst() bool { return d.Turn() == 0 }

// Turn returns how many nodes come before this one, or -1 if it takes no turn.
func (d Duty) Turn() int {
	if d.stale {
		return -1
	}
	return slices.Index(d.ranks, d.self)
}

// TurnAfter returns this node's position in line after the given number of tries, or -1 if it takes no turn. Each try moves the first node
// to the end of the line.
func (d Duty) TurnAfter(tries int) int {
	turn, n := d.Turn(), len(d.ranks)
	if turn < 0 {
		return -1
	}
	return (turn + n - tries%n) % n
}

// IsShared reports whether more than one node takes a turn.
func (d Duty) IsShared() bool { return len(d.ranks) > 1 }

// IsCurrent reports whether this node has caught up with the cluster. A node that has not may have missed changes by other nodes, so it
// manages only its own tasks.
func (w *World) IsCurrent() bool { return w.Stale == nil }

// WhyJobStale returns a reason if this node's view of the cluster is too stale to coordinate the job, or nil. Staleness does not matter for
// a job that runs at most once, because only one node awards its tasks. Nor does it matter for a job created after this node came back.
func (w *World) WhyJobStale(j *record.Job) *reason.Reason {
	if w.IsCurrent() || j.Lifecycle().AtMostOnce {
		return nil
	}
	if created := j.Incarnation(); created > w.StaleSince.UnixMilli() && created <= w.Now.UnixMilli() {
		return nil
	}
	return w.Stale
}

// WhySlotStale returns a reason if this node's view of the cluster is too stale to auction an unserved slot, or nil. It makes two more
// exceptions than [World.WhyJobStale]: slots of global jobs, which each belong to one node, and slots whose last owner is up and in sync.
// This lets a stale node restart its own tasks.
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
