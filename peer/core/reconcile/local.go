package reconcile

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// State is all that a node looks at to decide about its own tasks.
type State struct {
	Self              api.NodeID
	Name              string // of this node
	Boot              string
	Started           time.Time // when this run of the agent began
	Now               time.Time
	Jobs              map[string]*record.Job
	Unreadable        func(job string) (life int64, ok bool) // whether the latest record of the job cannot be read; may be nil
	Slots             map[record.SlotKey]*record.Assignment  // the records that are about this node or its containers
	Displaced         map[record.SlotKey]*record.Assignment  // records of its running tasks that have just lost to those of other nodes, see retake
	Pins              func(record.PinKey) *record.Pin        // as in World; may be nil
	Volumes           func(string) []*record.Volume          // as in World; may be nil
	MissingDisk       func(record.SlotKey) string            // the mount point of data of the slot, if nothing is mounted there, or ""; may be nil
	MayWrite          func(k record.SlotKey, runs bool) bool // whether enough members have promised the volumes of the slot to this node, for a task that starts or runs; may be nil
	NewDisks          func(record.SlotKey) bool              // whether it is still to be noted on which file systems the data of the slot are; may be nil
	Containers        []action.Container
	ListAge           time.Duration                     // how long ago the drivers were asked for them
	Unlisted          map[string]bool                   // drivers that did not answer: their containers are those of the last list
	Busy              map[record.SlotKey]bool           // something is being done to the containers of the slot
	EarlierRestarts   map[record.SlotKey]Restarts       // starts of earlier copies
	StopAsked         map[string]time.Time              // when this run of the agent first told a container to end, by its id
	Trusted           func(api.NodeID) bool             // whether to believe a node that says it runs a task
	IncarnationsKnown bool                              // a life that the table does not have was removed
	EarlierRun        func(job string, life int64) bool // whether the life was an earlier run of the job; may be nil
	Unwanted          map[string]bool                   // global jobs that want no task on this node
	DrainExpired      bool                              // the deadline of its drain has passed: the tasks it still has are stopped
	Overfull          bool                              // more is promised than the node has
	ClockInDoubt      bool                              // its clock may be wrong, so no logs are deleted for their age
	HeadStart         time.Duration                     // how long before a task ends other nodes hear that it gets no more connections
	Changed           func(record.SlotKey) time.Time
}

// Reconcile says what a node should do about its own tasks: start what it has accepted, report
// what it sees, and stop what is not wanted or has been replaced. An old copy is kept until the
// one that replaces it runs, unless there must never be two. Like Plan, it only looks at how
// things are.
func Reconcile(l *State) []action.Action {
	var out []action.Action
	bySlot := action.BySlot(l.Containers)
	for k, held := range bySlot {
		if !l.Busy[k] {
			out = append(out, l.others(k, held)...)
		}
	}
	for k, a := range l.Slots {
		if l.Busy[k] || !l.current(k) {
			continue
		}
		var own []action.Action
		if a.Owner() == l.Self {
			own = l.own(k, a, bySlot[k])
		}
		if len(own) == 0 || a.State.Final() { // one start at a time
			own = append(own, l.serves(k, a, bySlot[k])...)
		}
		out = append(out, own...)
	}
	out = slices.DeleteFunc(out, l.tooSoon)
	slices.SortStableFunc(out, func(a, b action.Action) int { return strings.Compare(a.String(), b.String()) })
	return out
}

// LabelStamp returns the stamp of the record that the labels of a container stand for. It is the
// lowest of its epoch, since everything that the owner wrote later is newer.
func (l *State) LabelStamp(h *action.Container) gossip.Stamp {
	return gossip.Stamp{Major: h.Labels.Epoch, Mid: string(l.Self), Writer: string(l.Self) + "." + h.Labels.Boot}
}

// outranks reports whether the labels of a container are newer than a, the record of its slot, or
// there is no record.
func (l *State) outranks(h *action.Container, a *record.Assignment) bool {
	return a == nil || l.LabelStamp(h).Compare(a.Stamp) > 0
}

// current reports whether k belongs to the life that the table has of the job.
func (l *State) current(k record.SlotKey) bool {
	j := l.Jobs[k.Job]
	return j != nil && j.Incarnation() == k.Incarnation
}

// unread reports whether this node knows only that the job of the slot exists. Then the containers
// of the slot stay.
func (l *State) unread(k record.SlotKey) bool {
	if l.Unreadable == nil || l.current(k) {
		return false
	}
	life, ok := l.Unreadable(k.Job)
	return ok && k.Incarnation >= life
}

func (l *State) Wanted(k record.SlotKey) bool {
	return l.current(k) && l.Jobs[k.Job].Wants(k.Slot) && !l.Unwanted[k.Job]
}

// sawStart reports whether this run of the agent has started a container, or started it again. Then it knows
// whether anybody has told the container to end. The labels only name the run that started it first.
func (l *State) sawStart(h *action.Container) bool {
	return h.Labels.Boot == l.Boot || !l.Started.IsZero() && h.StartedAt.After(l.Started)
}

// ends reports whether this node is ending its attempt at slot k, whose record is a. Then all
// containers of the slot are stopped.
func (l *State) ends(k record.SlotKey, a *record.Assignment) bool {
	return a != nil && a.Owner() == l.Self && l.current(k) && !a.State.Final() && (a.State == api.Stopping || l.DrainExpired || !l.Wanted(k))
}

// others decides about the containers of one slot that no record of this node is about.
func (l *State) others(k record.SlotKey, held []action.Container) []action.Action {
	a := l.Slots[k]
	var own *action.Container
	if a != nil && a.Owner() == l.Self && l.current(k) {
		own = action.ContainerOf(a, held)
	}
	var out []action.Action
	surplus := surplus(held)
	for i := range held {
		h := &held[i]
		if h == own {
			continue
		}
		switch why := l.whyStop(k, a, h); {
		case h.State == runtime.Exited && (surplus[h.ID] || l.useless(k, h)):
			out = append(out, action.Remove{Container: *h})
		case l.ends(k, a):
			// end stops all that is left of the slot.
		case l.Wanted(k) && l.outranks(h, a):
			out = append(out, action.Adopt{Container: *h}) // an exited one too: how it ended is all there is to know
		case why != nil && h.State != runtime.Exited:
			out = append(out, action.Stop{Container: *h, Grace: l.grace(h), Why: why})
		}
	}
	return out
}

// grace is how long a container is given to end by itself.
func (l *State) grace(h *action.Container) time.Duration {
	if j := l.Jobs[h.Labels.Job]; j != nil && j.Removed && j.Forced && j.Incarnation() == h.Labels.Life {
		return 0
	}
	return time.Duration(h.Labels.StopTimeout)
}

// whyStop says why a container that no record of this node is about should stop, or nil.
func (l *State) whyStop(k record.SlotKey, a *record.Assignment, h *action.Container) *reason.Reason {
	j := l.Jobs[k.Job]
	switch {
	case l.unread(k):
		return nil
	case j == nil && l.IncarnationsKnown:
		return reason.New(reason.UnknownJob)
	case j == nil:
		return nil
	case j.Incarnation() > k.Incarnation || j.Removed && j.Incarnation() == k.Incarnation:
		return reason.New(reason.JobRemoved)
	case j.Incarnation() < k.Incarnation && l.IncarnationsKnown:
		return reason.New(reason.UnknownJob)
	case j.Incarnation() < k.Incarnation:
		return nil
	case !l.Wanted(k):
		return reason.New(reason.NotWanted)
	case a == nil || l.outranks(h, a):
		return nil // the container will be adopted
	case a.State == api.Complete:
		return reason.New(reason.TaskComplete)
	case j.Spec.StopFirst():
		return reason.New(reason.Superseded)
	case a.Owner() == l.Self && (a.StopFirst || len(h.Kept) > 0):
		return reason.New(reason.MakesRoom)
	case a.Good() && (l.Trusted(a.Owner()) || j.Spec.Frozen()):
		return reason.New(reason.Followed) // a frozen task counts even while its node is out of reach
	case l.DrainExpired:
		return reason.New(reason.DrainOver)
	}
	return nil
}

// surplus returns the ids of the exited containers of a slot that are too many to be kept.
func surplus(held []action.Container) map[string]bool {
	exited := slices.DeleteFunc(slices.Clone(held), func(h action.Container) bool { return h.State != runtime.Exited })
	if len(exited) <= record.ExitedKept {
		return nil
	}
	slices.SortFunc(exited, func(a, b action.Container) int {
		return cmp.Or(cmp.Compare(b.Labels.Epoch, a.Labels.Epoch), b.FinishedAt.Compare(a.FinishedAt), strings.Compare(a.ID, b.ID))
	})
	out := map[string]bool{}
	for _, h := range exited[record.ExitedKept:] {
		out[h.ID] = true
	}
	return out
}

// useless reports whether an exited container that no record is about need not be kept.
func (l *State) useless(k record.SlotKey, h *action.Container) bool {
	j := l.Jobs[k.Job]
	switch {
	case l.unread(k):
		return false
	case j == nil:
		return l.IncarnationsKnown
	case j.Incarnation() > k.Incarnation && !j.Removed && l.EarlierRun != nil && l.EarlierRun(k.Job, k.Incarnation):
	case j.Incarnation() != k.Incarnation:
		return j.Incarnation() > k.Incarnation || l.IncarnationsKnown
	case j.Removed:
		return true
	}
	return l.logsExpired(h)
}

// logsExpired reports whether the logs of an exited container have been kept for long enough.
func (l *State) logsExpired(h *action.Container) bool {
	return !l.ClockInDoubt && l.Now.Sub(h.FinishedAt) > record.LogsKept
}
