package reconcile

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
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
	Jobs    index.Map[*record.Job]                // the jobs by name, removed ones too
	Slots   map[record.SlotKey]*record.Assignment // the records of the slots that concern this node or its containers
	Changed func(record.SlotKey) time.Time        // when this node last saw the record of a slot change
	Pins    func(record.PinKey) *record.Pin       // the pin of a slot, or nil; the function may be nil
	Volumes func(string) []*record.Volume         // the records of a named volume, the primary first; may be nil

	// Displaced holds this node's assignments of running or finished tasks that other nodes' records
	// have just overwritten, for example when a partition heals. The node may reclaim these slots.
	Displaced map[record.SlotKey]*record.Assignment
	// Unreadable reports whether this release cannot read a job's latest record, and returns that record's incarnation. It may be nil.
	Unreadable func(job string) (incarnation int64, ok bool)
	// EarlierRun reports whether an ended incarnation is a past run of a batch job that still exists, so that its containers are
	// kept for their logs. It may be nil.
	EarlierRun func(job string, incarnation int64) bool
	// AllJobsKnown indicates that the table is complete enough to conclude that a job which it lacks was removed.
	AllJobsKnown bool

	// The containers of this node.
	Containers          []action.Container          // the containers as the drivers last listed them
	ListAge             time.Duration               // how long ago the drivers were asked for that list
	UnresponsiveDrivers map[string]bool             // the drivers that did not answer: their containers are from an older list
	Busy                map[record.SlotKey]bool     // the slots that an action in progress blocks
	OldInstanceRestarts map[record.SlotKey]Restarts // how often the old instance of a slot was restarted
	StopRequested       map[string]time.Time        // when this run of the agent first told a container to stop, by its ID
	StoppedWithJob      map[string]bool             // the containers that were stopping while their job wanted no task at all, by ID
	SeenHealthy         map[string]time.Time        // the start of each container that has been healthy since, by its ID
	Finishing           map[string]world.Finishing  // the old instances that are finishing their work, by container ID

	// HasBusyConnections reports whether stopping the container with that ID may cut a request.
	HasBusyConnections func(id string) bool
	// MissingDisk returns the mount point of a slot's data if nothing is mounted there, or "". It may be nil.
	MissingDisk func(record.SlotKey) string
	// PredecessorMayRun reports whether an attempt has to wait, since the task that it replaces may still run. It may be nil.
	PredecessorMayRun func(*record.Assignment) bool
	// GroupArrivedSince reports whether another job of the slot's anti-affinity group came to this node after the given time. It may be nil.
	GroupArrivedSince func(record.SlotKey, time.Time) bool
	// StandsIn reports whether a task keeps running although its job was scaled down. It may be nil.
	StandsIn func(*record.Job, record.SlotKey) bool
	// HasWorked reports whether a task of the job has worked on any node. It may be nil.
	HasWorked func(*record.Job) bool
	// DisksUnrecorded reports whether the node has yet to record on which file systems the data of a slot is. It may be nil.
	DisksUnrecorded func(record.SlotKey) bool
	// MayWrite reports whether this node holds the volume leases that a slot needs. The flag is true for a running task, and false for
	// a task that is about to start. It may be nil.
	MayWrite func(k record.SlotKey, runs bool) bool

	Trusted       func(api.NodeID) bool // whether to believe a node that says it runs a task
	Unwanted      map[string]bool       // the global jobs that want no task on this node
	Evacuating    bool                  // this node is draining or leaving
	DrainExpired  bool                  // the deadline of this node's drain has passed, so its remaining tasks are stopped
	Overcommitted bool                  // this node's tasks have reserved more resources than it has
	ClockInDoubt  bool                  // this node's clock may be wrong, so no logs are deleted for their age
	StopDelay     time.Duration         // how long other nodes get to hear that a task takes no connections, before it is stopped
}

// Reconcile compares this node's assignments with its containers, and returns the actions that bring them in line. It
// starts accepted tasks, reports state changes, and stops tasks that are unwanted or replaced. Busy slots and containers
// that are being stopped are skipped. The actions are sorted, so the result is deterministic.
func Reconcile(s *State) []action.Action {
	var actions []action.Action
	containersBySlot := action.BySlot(s.Containers)
	for key, containers := range containersBySlot {
		if !s.Busy[key] {
			actions = append(actions, s.reconcileStrays(key, containers)...)
		}
	}

	for key, attempt := range s.Slots {
		if !s.Busy[key] && s.belongsToCurrentJob(key) {
			actions = append(actions, s.reconcileSlot(key, attempt, containersBySlot[key])...)
		}
	}

	actions = slices.DeleteFunc(actions, concernsStopping)
	actions = slices.DeleteFunc(actions, s.tooSoonToStop)
	slices.SortStableFunc(actions, func(a, b action.Action) int { return strings.Compare(a.String(), b.String()) })
	return actions
}

// reconcileSlot returns the actions for one task of a job. During an update, they cover both the new container and the
// old instance, which serves until the new one is ready.
func (s *State) reconcileSlot(key record.SlotKey, attempt *record.Assignment, containers []action.Container) []action.Action {
	var actions []action.Action
	if attempt.Owner() == s.Self {
		actions = s.reconcileOwnAttempt(key, attempt, containers)
	}

	// The old instance waits while the latest attempt is being worked on, so that a slot never has two starts at once.
	if len(actions) > 0 && !attempt.State.Final() {
		return actions
	}
	return append(actions, s.superviseOldInstance(key, attempt, containers)...)
}

// isOwnAttempt reports whether the attempt, which may be nil, belongs to this node and to the job's current incarnation.
func (s *State) isOwnAttempt(key record.SlotKey, attempt *record.Assignment) bool {
	return attempt != nil && attempt.Owner() == s.Self && s.belongsToCurrentJob(key)
}

// isListOutdated reports whether the slot's driver did not answer the last request to list its containers.
func (s *State) isListOutdated(key record.SlotKey) bool {
	return s.UnresponsiveDrivers[s.Jobs.Get(key.Job).Spec.Driver]
}

// stopAction returns the action that stops the container with its grace period.
func (s *State) stopAction(container *action.Container, why *reason.Reason) action.Stop {
	return action.Stop{Container: *container, Grace: s.gracePeriod(container), Why: why}
}

// Wanted reports whether the slot belongs to the current incarnation of its job, and the job wants it to run.
func (s *State) Wanted(key record.SlotKey) bool {
	return s.belongsToCurrentJob(key) && s.Jobs.Get(key.Job).WantsSlot(key.Slot) && !s.Unwanted[key.Job]
}

// belongsToCurrentJob reports whether the slot belongs to the job that now has its name, and not to another job that
// was created under the same name.
func (s *State) belongsToCurrentJob(key record.SlotKey) bool {
	job := s.Jobs.Get(key.Job)
	return job != nil && job.Incarnation() == key.Incarnation
}

// isUnreadable reports whether the slot belongs to a job whose record this release cannot read. The containers of such
// a slot are left alone.
func (s *State) isUnreadable(key record.SlotKey) bool {
	if s.Unreadable == nil || s.belongsToCurrentJob(key) {
		return false
	}
	incarnation, ok := s.Unreadable(key.Job)
	return ok && key.Incarnation >= incarnation
}

// gracePeriod returns how long a container may take to exit before it is killed.
func (s *State) gracePeriod(container *action.Container) time.Duration {
	defaultTimeout := time.Duration(container.Labels.StopTimeout)
	job := s.Jobs.Get(container.Labels.Job)
	if job == nil {
		return defaultTimeout
	}

	// A forced removal allows no time at all.
	sameJob := job.Incarnation() == container.Labels.Incarnation // false if the job was recreated
	if job.Removed && job.ForceRemoved && sameJob {
		return 0
	}

	// A timeout given with a stop or restart applies to the containers that the request ends.
	if job.StopTimeout == nil {
		return defaultTimeout
	}
	upToDate := sameJob && job.Hash == container.Labels.TemplateHash
	if job.Stopped || !upToDate {
		return time.Duration(*job.StopTimeout)
	}
	return defaultTimeout
}

// ShortensStop reports whether a user has stopped or removed the container's job with less than the remaining grace period.
func (s *State) ShortensStop(container *action.Container, remaining time.Duration) bool {
	job := s.Jobs.Get(container.Labels.Job)
	return job != nil && (job.Stopped || job.Removed) && s.gracePeriod(container) < remaining
}

// sawStart reports whether the current agent process started or restarted the container. Only then does the agent know
// about every request to stop it. The labels identify only the first start, so a restart is recognized by its time.
func (s *State) sawStart(container *action.Container) bool {
	if container.Labels.Boot == s.Boot {
		return true
	}
	return !s.Started.IsZero() && container.StartedAt.After(s.Started)
}

// tooSoonToStop reports whether the action is a stop that should be delayed, because other nodes may still route
// connections to the task. The slot's record first needs time to reach those nodes.
func (s *State) tooSoonToStop(act action.Action) bool {
	stop, ok := act.(action.Stop)
	if !ok {
		return false
	}
	container := &stop.Container
	if !isServing(container) {
		return false
	}

	key := container.Key()
	attempt := s.Slots[key]
	if attempt == nil || !s.belongsToCurrentJob(key) {
		return false
	}
	if !othersCouldServe(s.Jobs.Get(key.Job), attempt, container) {
		return false // the connections have nowhere else to go
	}

	// The delay is in addition to the task's grace period, and never longer than that period.
	delay := min(s.StopDelay, stop.Grace)
	if delay <= 0 {
		return false
	}

	stillRecordedAsLive := attempt.Owner() == s.Self && attempt.ContainerID == container.ID && attempt.State.Live()
	if stillRecordedAsLive {
		return true
	}

	recordAge := s.Now.Sub(s.Changed(key))
	if recordAge < 0 {
		return false // a clock that was set back must not delay the stop
	}
	return recordAge < delay
}

// isServing reports whether the container is running, and is neither paused nor unhealthy.
func isServing(container *action.Container) bool {
	return container.State == runtime.Running && container.Reason != runtime.Paused && container.Health != runtime.Unhealthy
}

// othersCouldServe reports whether another task of the job could take over the container's traffic. It returns false if
// the container has no ports.
func othersCouldServe(job *record.Job, attempt *record.Assignment, container *action.Container) bool {
	if job.Removed || job.Stopped || job.Lifecycle().Batch {
		return false
	}
	hasPorts := attempt.OpenPortsOf(job, &container.Container) != "" || len(job.Spec.UDPPorts()) > 0
	if !hasPorts {
		return false
	}
	if job.Lifecycle().Global {
		return true // assume at least one more task on another node
	}

	// The container's own slot counts only if a replacement is ready there.
	servingSlots := job.Replicas()
	replacementReady := attempt.Good() && attempt.ContainerID != container.ID
	if job.WantsSlot(container.Key().Slot) && !replacementReady {
		servingSlots--
	}
	return servingSlots != 0
}
