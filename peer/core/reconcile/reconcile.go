package reconcile

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// State is the input of [Reconcile]: everything that a node knows about its own tasks.
type State struct {
	Self    api.NodeID // the ID of this node
	Name    string     // the name of this node
	Boot    string     // the ID of this run of the agent
	Started time.Time  // when this run of the agent began
	Now     time.Time

	// The table.
	Jobs    map[string]*record.Job                // the jobs by name, removed ones too
	Slots   map[record.SlotKey]*record.Assignment // the records of the slots that concern this node or its containers
	Changed func(record.SlotKey) time.Time        // when this node last saw the record of a slot change
	Pins    func(record.PinKey) *record.Pin       // the pin of a slot, or nil; the function may be nil
	Volumes func(string) []*record.Volume         // the records of a named volume, the primary first; may be nil

	// Displaced holds this node's assignments of running tasks that other nodes' records have just overwritten, for example when a
	// partition heals. The node may reclaim these slots.
	Displaced map[record.SlotKey]*record.Assignment
	// Unreadable reports whether this release cannot read a job's latest record, and returns that record's incarnation. It may be nil.
	Unreadable func(job string) (incarnation int64, ok bool)
	// EarlierRun reports whether an ended incarnation is a past run of a batch job that still exists, so that its containers are
	// kept for their logs. It may be nil.
	EarlierRun func(job string, incarnation int64) bool
	// IncarnationsKnown indicates that the table is complete enough to conclude that a job which it lacks was removed.
	IncarnationsKnown bool

	// The containers of this node.
	Containers      []action.Container          // the containers as the drivers last listed them
	ListAge         time.Duration               // how long ago the drivers were asked for that list
	Unlisted        map[string]bool             // the drivers that did not answer: their containers are from an older list
	Busy            map[record.SlotKey]bool     // the slots for whose containers an action is in progress
	EarlierRestarts map[record.SlotKey]Restarts // how often the old instance of a slot was restarted
	StopRequested   map[string]time.Time        // when this run of the agent first told a container to stop, by its ID

	// MissingDisk returns the mount point of a slot's data if nothing is mounted there, or "". It may be nil.
	MissingDisk func(record.SlotKey) string
	// DoubtsReplacement reports whether an attempt has to wait, since the task that it replaces may still run. It may be nil.
	DoubtsReplacement func(*record.Assignment) bool
	// DisksUnrecorded reports whether the node has yet to record on which file systems the data of a slot is. It may be nil.
	DisksUnrecorded func(record.SlotKey) bool
	// MayWrite reports whether this node holds the volume leases that a slot needs. The flag is true for a running task, and false for
	// a task that is about to start. It may be nil.
	MayWrite func(k record.SlotKey, runs bool) bool

	Trusted       func(api.NodeID) bool // whether to believe a node that says it runs a task
	Unwanted      map[string]bool       // the global jobs that want no task on this node
	DrainExpired  bool                  // the deadline of this node's drain has passed, so its remaining tasks are stopped
	Overcommitted bool                  // this node's tasks have reserved more resources than it has
	ClockInDoubt  bool                  // this node's clock may be wrong, so no logs are deleted for their age
	HeadStart     time.Duration         // how long other nodes get to hear that a task takes no connections, before it is stopped

	Bug planted.Bug // the bug that a test has planted in this node, if any
}

// Reconcile compares this node's assignments with its containers, and returns the actions that bring them in line. It starts accepted
// tasks, reports state changes, and stops tasks that are unwanted or replaced. Slots with an operation in progress are skipped. The
// actions are sorted, so the result is deterministic.
func Reconcile(s *State) []action.Action {
	var out []action.Action
	bySlot := action.BySlot(s.Containers)
	for k, containers := range bySlot {
		if !s.Busy[k] {
			out = append(out, s.reconcileStrays(k, containers)...)
		}
	}

	for k, a := range s.Slots {
		if s.Busy[k] || !s.isCurrent(k) {
			continue
		}

		var own []action.Action
		if a.Owner() == s.Self {
			own = s.reconcileOwnAttempt(k, a, bySlot[k])
		}

		// Handle the old instance only if the latest attempt needs nothing or has ended, so that a slot never has two starts at once.
		if len(own) == 0 || a.State.Final() {
			own = append(own, s.superviseEarlierInstance(k, a, bySlot[k])...)
		}
		out = append(out, own...)
	}

	out = slices.DeleteFunc(out, s.tooSoonToStop)
	slices.SortStableFunc(out, func(a, b action.Action) int { return strings.Compare(a.String(), b.String()) })
	return out
}

// Wanted reports whether the slot belongs to the current incarnation of its job, and the job wants it to run.
func (s *State) Wanted(k record.SlotKey) bool {
	return s.isCurrent(k) && s.Jobs[k.Job].Wants(k.Slot) && !s.Unwanted[k.Job]
}

// isCurrent reports whether the slot belongs to the incarnation of its job that the table has.
func (s *State) isCurrent(k record.SlotKey) bool {
	j := s.Jobs[k.Job]
	return j != nil && j.Incarnation() == k.Incarnation
}

// isUnreadable reports whether the slot belongs to a job whose record this release cannot read. The containers of such a slot
// are left alone.
func (s *State) isUnreadable(k record.SlotKey) bool {
	if s.Unreadable == nil || s.isCurrent(k) {
		return false
	}
	incarnation, ok := s.Unreadable(k.Job)
	return ok && k.Incarnation >= incarnation
}

// grace returns how long a container may take to exit before it is killed. The default is the container's own stop timeout. A timeout
// given with the job's stop or restart overrides it, and a forced removal allows no time at all.
func (s *State) grace(c *action.Container) time.Duration {
	j := s.Jobs[c.Labels.Job]
	if j == nil {
		return time.Duration(c.Labels.StopTimeout)
	}

	sameRun := j.Incarnation() == c.Labels.Incarnation
	if j.Removed && j.Forced && sameRun {
		return 0
	}

	stoppedOrReplaced := j.Stopped || !sameRun || j.Hash != c.Labels.TemplateHash
	if j.StopTimeout != nil && stoppedOrReplaced {
		return time.Duration(*j.StopTimeout)
	}
	return time.Duration(c.Labels.StopTimeout)
}

// sawStart reports whether the current agent process started or restarted the container. Only then does the agent know about every
// request to stop it. The labels identify only the first start, so a restart is recognized by its time.
func (s *State) sawStart(c *action.Container) bool {
	return c.Labels.Boot == s.Boot || !s.Started.IsZero() && c.StartedAt.After(s.Started)
}

// tooSoonToStop reports whether the action is a stop that should be delayed, because other nodes may still route connections to the
// task that another task could serve. The stop waits until the slot's record has had HeadStart to spread. This wait is in addition to
// the task's grace period, and never longer than that period.
func (s *State) tooSoonToStop(act action.Action) bool {
	stop, ok := act.(action.Stop)
	if !ok || stop.Container.State != runtime.Running ||
		stop.Container.Reason == runtime.Paused || stop.Container.Health == runtime.Unhealthy {
		return false
	}

	c, k := stop.Container, stop.Container.Key()
	a := s.Slots[k]
	if a == nil || !s.isCurrent(k) || !othersCouldServe(s.Jobs[k.Job], a, &c) {
		return false
	}

	wait := min(s.HeadStart, stop.Grace)
	if wait <= 0 {
		return false
	}

	if a.Owner() == s.Self && a.ContainerID == c.ID && a.State.Live() {
		return true // the record does not say yet that the task stops
	}
	since := s.Now.Sub(s.Changed(k))
	return since >= 0 && since < wait // a clock that was set back must not delay the stop
}

// othersCouldServe reports whether the container accepts connections, and the job has another task that could serve them instead.
func othersCouldServe(j *record.Job, a *record.Assignment, c *action.Container) bool {
	if j.Removed || j.Stopped || j.Lifecycle().Batch {
		return false
	}
	if a.ListensOn(j, &c.Container) == "" && len(j.Spec.UDPPorts()) == 0 {
		return false
	}

	others := j.Spec.Replicas
	if j.Lifecycle().Global {
		others = 2 // assume at least one more task on another node
	}
	if j.Wants(c.Key().Slot) && (!a.Good() || a.ContainerID == c.ID) {
		others-- // the container's own slot has no replacement ready
	}
	return others != 0
}
