package record

import (
	"cmp"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/runtime"
)

// Awarded is the state of a slot that has been offered to a node, which has neither accepted nor declined yet. Only at-most-once jobs
// record this state. See [Awarder].
const Awarded api.TaskState = "awarded"

// Assignment is the record of a slot: the node that owns it, and the state of the current attempt to run its task. Only the owner writes
// the record, with three exceptions: [Awarded], [action.Serve] and [Assignment.Rerun].
type Assignment struct {
	State           api.TaskState `json:"state"`
	Hash            string        `json:"template_hash"`        // the template hash of the job version that was awarded
	Failures        int           `json:"failures,omitempty"`   // failed attempts in a row, this one included once it has failed
	StopFirst       bool          `json:"stop_first,omitempty"` // the owner stops its old instance before it starts this one
	ImagePrefetched bool          `json:"prepared,omitempty"`   // the image was fetched before the award was accepted
	RanEpoch        uint64        `json:"ran_epoch,omitempty"`  // the epoch in which a complete task ran; else 0
	AuctionID       string        `json:"auction,omitempty"`    // the id of the auction that awarded the slot
	Auctioneer      api.NodeID    `json:"auctioneer,omitempty"` // the node that held that auction
	AuctionReason   string        `json:"because,omitempty"`    // why the slot was auctioned; it stays when Reason changes
	WinReason       string        `json:"won,omitempty"`        // why the owner won the auction
	Reason          string        `json:"reason,omitempty"`     // why the attempt is in its state, for users
	ContainerID     string        `json:"container_id,omitempty"`
	PID             int           `json:"pid,omitempty"`
	ExitCode        *int          `json:"exit_code,omitempty"`
	Restarts        int           `json:"restarts,omitempty"`
	// PublishedOn is the host address of the published ports for which the specification names none; "" is all addresses.
	PublishedOn string    `json:"published_on,omitempty"`
	AcceptedAt  time.Time `json:"accepted_at,omitzero"`
	StartedAt   time.Time `json:"started_at,omitzero"`
	FinishedAt  time.Time `json:"finished_at,omitzero"`

	// EarlierRestarts counts the restarts that Restarts leaves out: those of earlier attempts, and those before a steady run.
	EarlierRestarts int `json:"earlier_restarts,omitempty"`
	// StopCode is the exit code of a container that orch stopped. It is separate from ExitCode, from which nodes conclude that a stopped
	// task has exited on its own.
	StopCode *int `json:"stop_code,omitempty"`

	// The next three fields have the result of the container's health checks. They are empty if it has none.

	Health       runtime.Health `json:"health,omitempty"`
	HealthReport string         `json:"health_report,omitempty"` // why the task is unhealthy, or cannot be checked
	HealthyAt    time.Time      `json:"healthy_at,omitzero"`     // when the task last became healthy
	// UnhealthyAt is since when the task has been unhealthy. It is valid only while Health says so, and zero if that time is unknown.
	UnhealthyAt time.Time `json:"unhealthy_at,omitzero"`

	OpenPorts string `json:"listens,omitempty"` // TCP ports on which the task can be reached by name, such as "80 443"
	// OffNetwork means that the container was started while its node had no task network, so no port is seen to be open.
	OffNetwork bool `json:"off_network,omitempty"`

	// AnonymousVolumes has the VOLUME paths of the image at which the task has anonymous volumes, separated by colons. Releases up to 0.5.0
	// stored nothing else about them, see [AnonymousSet].
	AnonymousVolumes string `json:"kept,omitempty"`
	// OwnedSinceEpoch is the epoch since which this owner has held the slot without interruption. Data that earlier attempts left on the node is
	// outdated. When two attempts meet after a partition, the one with the lower OwnedSinceEpoch is kept.
	OwnedSinceEpoch uint64 `json:"since,omitempty"`
	// ReusedContainer is the ID of an earlier attempt's container that this attempt reuses. It must be recorded here because the epoch in
	// a container's labels cannot change.
	ReusedContainer string `json:"again,omitempty"`

	// MigrationProgress is the progress of moving the task's named volumes to another node, such as "to n2: 40% of 1.1GiB".
	MigrationProgress string `json:"carried,omitempty"`
	// HandoverBoot is the owner's boot ID while the owner stops the task to finish a move. State does not change meanwhile,
	// because the same attempt continues if the move fails. A restart of the agent ends the handover.
	HandoverBoot string `json:"handover_boot,omitempty"`
	// MigrationError explains why the task's volumes cannot be moved, although the task should leave its node.
	MigrationError string `json:"not_carried,omitempty"`
	// ReplicationError says why the task's volumes have fewer copies than its job wants, or stale ones.
	ReplicationError string `json:"not_copied,omitempty"`

	// Writers is what the node knows about containers outside orch that share the task's data.
	Writers Writers `json:"writers,omitzero"`

	// WorkingSet is the task's approximate memory use, or 0 if it is small or unknown. A new attempt inherits the previous attempt's
	// value.
	WorkingSet api.Bytes `json:"working_set,omitempty"`

	// Crashes is the latest series of crashes of the slot's task.
	Crashes Crashes `json:"crashes,omitzero"`
	// UsedAttempts counts the failures of a batch task in this run, or those of a service that limits its restarts.
	UsedAttempts UsedAttempts `json:"used_attempts,omitzero"`
	// Preemptions is the latest series of preemptions of the slot's task.
	Preemptions Preemptions `json:"preemptions,omitzero"`
	// FailedMoves is the latest series of optional moves of the slot that did not last.
	FailedMoves FailedMoves `json:"failed_moves,omitzero"`

	// The next four fields are machine-readable codes for the messages in Reason, AuctionReason, MigrationError and ReplicationError.
	// Decisions depend on the codes, never on the text. Use the setters below, which change a message and its code together.
	ReasonKind      reason.Kind `json:"reason_code,omitempty"`
	AuctionKind     reason.Kind `json:"because_code,omitempty"`
	MigrationKind   reason.Kind `json:"not_carried_code,omitempty"`
	ReplicationKind reason.Kind `json:"not_copied_code,omitempty"`

	// NoRestart is set when a service's task has exited and will not restart until the job's template changes. After a successful exit, the
	// state is Stopped. A batch task sets it only when it exceeds its time limit or has no attempts left.
	NoRestart bool `json:"over,omitempty"`
	// NeverWorked is set for a project's service until a task of the slot, of any version, has been healthy or has run for [WorksAfter].
	NeverWorked bool `json:"never_worked,omitempty"`
	// RerunAfter is the epoch of the last attempt before a user ran the task again, or 0. Later attempts inherit it.
	RerunAfter uint64 `json:"rerun_after,omitempty"`
	// Declined means that the award was refused: the attempt has not run and never will.
	Declined bool `json:"declined,omitempty"`
	// ReplacedHash is the template hash of the slot's last good task. It is set while an updated task is on trial, that is, until it has run
	// for [api.Job.Monitor]. Meanwhile the old instance keeps running, and no other slot is updated.
	//
	// ReplacedHash is the task's own hash if the task was stopped so that the next attempt can start, and during a move. See
	// [Assignment.OnRebalanceTrial].
	ReplacedHash string `json:"replaces,omitempty"`
	// DataChangedBy is the last version of the job whose new image has run on data of the previous one, or 0. It is cleared if DataCheck finds
	// the data unchanged. Later attempts inherit both.
	DataChangedBy uint64    `json:"data_changed_by,omitempty"`
	DataCheck     DataCheck `json:"data_check,omitzero"`
	// RequiredPorts lists the published TCP ports on which the old instance accepts connections, such as "80 443". This attempt is not
	// good until it listens on them too, and the field is cleared then.
	RequiredPorts string `json:"answered,omitempty"`
	// RequiredDomainPorts is like RequiredPorts, for the container ports on which the old instance serves domains.
	RequiredDomainPorts string `json:"required_targets,omitempty"`
	// RequiredAuthPorts is the same for the container ports at which the old instance answers for forward-auth.
	RequiredAuthPorts string `json:"required_auth,omitempty"`
	// PortsDeferred says that the attempt becomes good without those ports, and only its update waits for them. See
	// [Assignment.DeferPorts].
	PortsDeferred bool `json:"ports_deferred,omitempty"`
	// DomainPort is the container port on which earlier tasks served domains without an explicit port, or 0. It keeps requests from going
	// to a lower port that a new version opens, such as a metrics port.
	DomainPort int `json:"domain_port,omitempty"`
	// OwnsNetwork is set if sidecars (tasks of other jobs) share this task's network namespace. Open ports may then belong to the
	// sidecars, which move to this attempt only once it is good.
	OwnsNetwork bool `json:"lends,omitempty"`
	// OldInstance is the old instance that serves the slot until this attempt is good, or nil.
	OldInstance *OldInstance `json:"earlier,omitempty"`
	// Restores is set from the moment that a ready task is replaced on purpose, until a successor is as ready.
	Restores Readiness `json:"restores,omitempty"`
	// Evicted means that the old instance has to leave its node, so that the move is not optional.
	Evicted bool `json:"evicted,omitempty"`
	// Move is the purpose of the move that led to the attempt, as in [bidding.AwardSlot].
	Move bidding.MovePurpose `json:"move,omitzero"`
	// StoppedToMove means that the task is a single worker whose old instance, on Move.From, was stopped for this attempt.
	StoppedToMove bool `json:"stopped_to_move,omitempty"`
	// FollowsWorker means that the slot's last good task was a single worker, and not a server that had to stop first for another reason.
	FollowsWorker bool `json:"follows_worker,omitempty"`
	// Stacked means that an update has moved the task from a node of its own to the node of another replica.
	Stacked bool `json:"stacked,omitempty"`
	// AtNodeLimit means that an update has stopped a healthy task first, because the job's limit per node ruled out a second instance.
	AtNodeLimit bool `json:"at_node_limit,omitempty"`

	Key        SlotKey      `json:"-"`
	Stamp      gossip.Stamp `json:"-"`
	Unreadable bool         `json:"-"` // the record cannot be read: only Key and Stamp are known

	// SeenAt is when this node received this version of the record. It is zero for records loaded at startup.
	SeenAt time.Time `json:"-"`
}

// SlotKind declares the records a/JOB/INCARNATION/SLOT. Each is kept for as long as its job has that incarnation. The tombstone of a
// removed job keeps its slots in the table for a while, so all nodes can see the last tasks stop.
var SlotKind = declare(Kind[SlotKey, *Assignment]{
	Prefix: SlotPrefix,
	Parent: func(key string) (string, int64, error) {
		k, err := ParseSlotKey(key)
		return JobKey(k.Job), k.Incarnation, err
	},
	ParseKey:   ParseSlotKey,
	Decode:     DecodeAssignment,
	Unreadable: UnreadableSlot,
})

func (a *Assignment) stamp() *gossip.Stamp { return &a.Stamp }

// OldInstance describes a slot's old instance, which keeps serving while a newer attempt starts.
//
// The old container runs until the new one is good: running, healthy and, after an update, past [api.Job.Monitor]. If the new container
// fails, the old one stays. The new owner records the old instance when it accepts the slot, so that all nodes know which container is
// serving. If the new attempt ends, only the node with the old instance writes the record, because only that node can see the instance
// exit.
type OldInstance struct {
	Epoch       uint64     `json:"epoch"`
	Node        api.NodeID `json:"node"`
	Hash        string     `json:"template_hash,omitempty"`
	ContainerID string     `json:"container_id"`
	StartedAt   time.Time  `json:"started_at,omitzero"` // zero while the instance does not run, and is to be started again
	OpenPorts   string     `json:"listens,omitempty"`   // TCP ports on which the instance can be reached, such as "80 443"
	HealthyAt   time.Time  `json:"healthy_at,omitzero"` // when the instance last became healthy
}

// SetReason records why the attempt is in its state. Nil clears the reason.
func (a *Assignment) SetReason(why *reason.Reason) {
	a.Reason = why.String()
	a.ReasonKind = why.Kind()
}

// SetAuctionReason records why the slot was auctioned.
func (a *Assignment) SetAuctionReason(why *reason.Reason) {
	a.AuctionReason = why.String()
	a.AuctionKind = why.Kind()
}

// SetMigrationError records why the task's volumes cannot migrate, truncating the message after maxBytes. Nil clears the error.
func (a *Assignment) SetMigrationError(why *reason.Reason, maxBytes int) {
	a.MigrationError = reason.Cut(why.String(), maxBytes)
	a.MigrationKind = why.Kind()
}

// SetReplicationError records a problem with the copies of the task's volumes, truncating the message after maxBytes. Nil clears the
// error.
func (a *Assignment) SetReplicationError(why *reason.Reason, maxBytes int) {
	a.ReplicationError = reason.Cut(why.String(), maxBytes)
	a.ReplicationKind = why.Kind()
}

// Paused reports whether the attempt's container is paused.
func (a *Assignment) Paused() bool { return a.ReasonKind == reason.KindPaused }

// WhyEnded returns the attempt's reason without the "restarted in place: " prefix, if it has one.
func (a *Assignment) WhyEnded() string {
	if a.ReasonKind != reason.KindRestarted {
		return a.Reason
	}
	if _, cause, ok := strings.Cut(a.Reason, ": "); ok {
		return cause
	}
	return a.Reason
}

// Epoch returns the number of the attempt. It rises with each award of the slot.
func (a *Assignment) Epoch() uint64 { return EpochOf(a.Stamp.Major) }

// RunEpoch returns the epoch in which the attempt ran. It is lower than Epoch once a batch task is complete, since such a record gets
// the highest possible epoch.
func (a *Assignment) RunEpoch() uint64 {
	if a.RanEpoch != 0 {
		return a.RanEpoch
	}
	return a.Epoch()
}

// Owner returns the node that has the slot.
func (a *Assignment) Owner() api.NodeID { return api.NodeID(a.Stamp.Mid) }

// OwnedSince returns the epoch since which the owner has had the slot without a break.
func (a *Assignment) OwnedSince() uint64 { return cmp.Or(a.OwnedSinceEpoch, a.RunEpoch()) }

// Involves reports whether the node owns the slot, or has the old instance that serves it until the current attempt is good.
func (a *Assignment) Involves(id api.NodeID) bool {
	if a.Owner() == id {
		return true
	}
	return a.OldInstance != nil && a.OldInstance.Node == id
}

// Accepted reports whether the owner has accepted the award. Before that, nobody has the slot.
func (a *Assignment) Accepted() bool { return a.State != Awarded && !a.Declined }

// IsFirstStart reports whether this is the slot's first attempt, and its task has neither exited nor restarted.
func (a *Assignment) IsFirstStart() bool { return a.Epoch() <= 1 && a.State.Live() && a.Restarts == 0 }

// Good reports whether the task is ready to replace an old instance. It must be running, be past the monitoring period of an update, pass
// any health checks, and listen on the old instance's ports.
func (a *Assignment) Good() bool {
	if a.State != api.Running || a.InMonitorPeriod() {
		return false
	}
	return a.passesChecks() && !a.LacksOldPorts()
}

// AwaitsFirstCheck reports whether the task would be good, except that no health check has passed or counted against it yet.
func (a *Assignment) AwaitsFirstCheck() bool {
	return a.State == api.Running && a.Health == runtime.HealthStarting && !a.InMonitorPeriod() && !a.LacksOldPorts()
}

// passesChecks reports whether the task is healthy, or has no health checks.
func (a *Assignment) passesChecks() bool { return a.Health == "" || a.Health == runtime.Healthy }

// LastGood returns the template hash of the last good task of the slot, or "" if none is known.
func (a *Assignment) LastGood() string {
	if a.ReplacedHash != "" {
		return a.ReplacedHash
	}
	if a.State == api.Running && !a.Unreadable {
		return a.Hash
	}
	return ""
}

// InMonitorPeriod reports whether the task is running as the replacement of a good task, and is still in its monitoring period.
func (a *Assignment) InMonitorPeriod() bool { return a.State == api.Running && a.ReplacedHash != "" }

// OnRebalanceTrial reports whether the task was moved to another node and is still in its monitoring period. A failure then does not count
// against the job's version, which runs well in the old instance.
func (a *Assignment) OnRebalanceTrial() bool {
	return a.AuctionKind == reason.KindRebalanced && a.ReplacedHash != ""
}

// IsNewSpare reports whether the assignment, which may be nil, is a spare instance that was accepted
// in the last minute for an unresponsive node.
func (a *Assignment) IsNewSpare(now time.Time) bool {
	return a != nil && a.AuctionKind == reason.KindSpare && now.Sub(a.AcceptedAt) < time.Minute
}

// IsStable reports whether the task is good and has been running for at least the spec's monitoring period.
func (a *Assignment) IsStable(spec *api.Job, now time.Time) bool {
	return a.Good() && now.Sub(a.StartedAt) >= spec.Monitor()
}

// WillNotRestart reports whether the task has exited and will not restart until the job's template changes,
// or until the job allows more attempts.
func (a *Assignment) WillNotRestart(j *Job) bool {
	return a.NoRestart && a.IsUpToDate(j) && !a.regainedAttempts(j)
}

// RestartPending reports whether the task has exited and its owner will restart it after a delay. The owner still serves the slot.
func (a *Assignment) RestartPending() bool { return a.State == api.Starting && !a.FinishedAt.IsZero() }

// AwaitsDisk reports whether the attempt's start waits until the disk with its data is mounted.
func (a *Assignment) AwaitsDisk() bool {
	return a.isAboutToStart() && a.ReasonKind == reason.KindAwaitsDisk
}

// AwaitsQuorum reports whether the attempt's start waits until a quorum of voters grants its node the lease of its volumes.
func (a *Assignment) AwaitsQuorum() bool {
	return a.isAboutToStart() && a.ReasonKind == reason.KindAwaitsQuorum
}

// AwaitsNetwork reports whether the attempt is a sidecar whose start waits until the task whose network it joins is running.
func (a *Assignment) AwaitsNetwork() bool {
	return a.isAboutToStart() && a.ReasonKind == reason.KindAwaitsNetwork
}

// isAboutToStart reports whether the attempt is accepted or starting.
func (a *Assignment) isAboutToStart() bool { return a.State == api.Starting || a.State == api.Accepted }

// AwaitsPreemption reports whether the attempt's start waits until the tasks that it preempts, or finishing instances, are gone.
func (a *Assignment) AwaitsPreemption() bool {
	return a.State == api.Accepted && a.ReasonKind == reason.KindAwaitsRoom
}

// Preempted reports whether the attempt is stopping, or was stopped, for a task of a higher priority.
func (a *Assignment) Preempted() bool { return a.ReasonKind == reason.KindPreempted }

// Stuck reports whether a task may be placed again because its node has stopped reporting progress. That applies to a task that is
// starting, or is in the monitoring period of an update. unchangedFor is the time since its record last changed.
//
// Tasks of a job with on_partition "freeze" are never stuck, because they may be running without other nodes knowing.
func (a *Assignment) Stuck(spec api.Job, unchangedFor time.Duration) bool {
	if spec.Frozen() || a.AwaitsResource() {
		return false
	}

	// A working node fails the task itself after one StartTimeout. Waiting twice as long lets that report arrive first.
	timeout := 2 * time.Duration(spec.StartTimeout)
	if a.RestartPending() {
		// The restart delay is not a lack of progress. Its length is the same for every exit code that leads to a restart.
		const anyFailure = -1
		timeout += runtime.AfterExit(spec, anyFailure, a.Restarts).Delay
	}

	// Even a healthy task blocks the update until its node reports the end of the monitoring period.
	if a.InMonitorPeriod() && a.passesChecks() {
		return unchangedFor > timeout+spec.Monitor()
	}

	notRunningYet := a.State.Live() && a.State != api.Running
	return notRunningYet && unchangedFor > timeout
}

// AwaitsResource reports whether the attempt's start is waiting for a disk, a quorum, a network, capacity or its data.
func (a *Assignment) AwaitsResource() bool {
	return a.AwaitsDisk() || a.AwaitsQuorum() || a.AwaitsNetwork() || a.AwaitsPreemption() || a.AwaitsWriter()
}

// CurrentReason returns the attempt's reason if it describes an ongoing condition, such as being paused. It returns nil if the reason
// only describes a past event.
func (a *Assignment) CurrentReason() *reason.Reason {
	if a.Unreadable || a.Paused() || a.ReasonKind == reason.KindNotRestarted {
		return reason.Stored(a.Reason, a.ReasonKind)
	}
	return nil
}

// OldInstanceStillRuns reports whether the slot's old instance is still running and has the template that the job now wants. This happens
// when a failed update is rolled back. The assignment may be nil.
func (a *Assignment) OldInstanceStillRuns(job *Job) bool {
	if a == nil || a.OldInstance == nil {
		return false
	}
	isRunning := !a.OldInstance.StartedAt.IsZero()
	return a.OldInstance.Hash == job.HashFor(a.Key.Slot) && isRunning
}

// AdoptOldInstance clears the OldInstance field if the attempt's container is the old instance itself. A healthy attempt inherits the time at
// which that instance became healthy.
func (a *Assignment) AdoptOldInstance(container *runtime.Container) {
	oldInstance := a.OldInstance
	if oldInstance == nil || oldInstance.ContainerID != container.ID {
		return
	}

	a.OldInstance = nil
	if a.Health == runtime.Healthy && !oldInstance.HealthyAt.IsZero() {
		a.HealthyAt = oldInstance.HealthyAt
	}
}

// AnonymousVolumesOf returns the AnonymousVolumes value to record for the attempt's container.
func (a *Assignment) AnonymousVolumesOf(container *runtime.Container) string {
	if paths := container.AnonymousPaths; len(paths) > 0 {
		return strings.Join(paths, ":")
	}
	if a.ContainerID != "" && a.ContainerID != container.ID {
		return "" // the recorded value belongs to a different container
	}

	// A container that lists no volumes may not have been inspected yet, so keep the recorded value.
	return a.AnonymousVolumes
}

// AnonymousPaths lists the paths in a.AnonymousVolumes.
func (a *Assignment) AnonymousPaths() []string {
	return strings.FieldsFunc(a.AnonymousVolumes, func(r rune) bool { return r == ':' })
}
