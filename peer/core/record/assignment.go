package record

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/runtime"
)

// SlotPrefix begins the key of every slot in the table.
const SlotPrefix = "a/"

// SlotKey names a slot of one incarnation of a job. Slot is the index of its task.
type SlotKey struct {
	Job         string `json:"Job"`
	Incarnation int64  `json:"Life"`
	Slot        int    `json:"Slot"`
}

// Compare orders slots by job, incarnation and index.
func (k SlotKey) Compare(o SlotKey) int {
	return cmp.Or(cmp.Compare(k.Job, o.Job), cmp.Compare(k.Incarnation, o.Incarnation), cmp.Compare(k.Slot, o.Slot))
}

// String returns the name of the slot as users see it, without the incarnation.
func (k SlotKey) String() string { return api.TaskID{Job: k.Job, Index: k.Slot}.Slot() }

// Record returns the key of the slot's record in the table.
func (k SlotKey) Record() string {
	return SlotPrefix + k.Job + "/" + strconv.FormatInt(k.Incarnation, 10) + "/" + strconv.Itoa(k.Slot)
}

// ParseSlotKey parses what SlotKey.Record returns. It accepts no other spelling, so that the table
// never has two records of one slot.
func ParseSlotKey(key string) (SlotKey, error) {
	parts := strings.Split(key, "/")
	if len(parts) != 4 || PrefixOf(key) != SlotPrefix || !api.ValidJobName(parts[1]) {
		return SlotKey{}, fmt.Errorf("%.80q is not the key of a slot", key)
	}
	incarnation, errIncarnation := strconv.ParseInt(parts[2], 10, 64)
	slot, errSlot := strconv.Atoi(parts[3])
	k := SlotKey{Job: parts[1], Incarnation: incarnation, Slot: slot}
	parsed := errIncarnation == nil && errSlot == nil
	inRange := incarnation >= 0 && api.ValidIndex(slot)
	if !parsed || !inRange || k.Record() != key {
		return SlotKey{}, fmt.Errorf("%.80q is not the key of a slot", key)
	}
	return k, nil
}

// Awarded is the state of a slot's record that is only the awarder's note of an award: the node that is to get the slot has
// neither accepted nor declined yet. Only jobs with an [Awarder] have such records.
const Awarded api.TaskState = "awarded"

// Assignment is the record of a slot: which node has it, and how the current attempt stands. Only that node, the owner, writes
// it, with two exceptions: [Awarded] and [action.Serve].
type Assignment struct {
	State         api.TaskState `json:"state"`
	Hash          string        `json:"template_hash"`        // the template hash of the job version that was awarded
	Failures      int           `json:"failures,omitempty"`   // failed attempts in a row, this one included once it has failed
	StopFirst     bool          `json:"stop_first,omitempty"` // the owner stops its old instance before it starts this one
	Prepared      bool          `json:"prepared,omitempty"`   // the image was fetched before the award was accepted
	RanEpoch      uint64        `json:"ran_epoch,omitempty"`  // the epoch in which a complete task ran; else 0
	Auction       string        `json:"auction,omitempty"`    // the id of the auction that awarded the slot
	Auctioneer    api.NodeID    `json:"auctioneer,omitempty"` // the node that held that auction
	AuctionReason string        `json:"because,omitempty"`    // why the slot was auctioned; it stays when Reason changes
	WinReason     string        `json:"won,omitempty"`        // why the owner won the auction
	Reason        string        `json:"reason,omitempty"`     // why the attempt is in its state, for users
	ContainerID   string        `json:"container_id,omitempty"`
	PID           int           `json:"pid,omitempty"`
	ExitCode      *int          `json:"exit_code,omitempty"`
	Restarts      int           `json:"restarts,omitempty"`
	// PublishedOn is the host address of the published ports for which the specification names none; "" is all addresses.
	PublishedOn string    `json:"published_on,omitempty"`
	AcceptedAt  time.Time `json:"accepted_at,omitzero"`
	StartedAt   time.Time `json:"started_at,omitzero"`
	FinishedAt  time.Time `json:"finished_at,omitzero"`

	// The next three fields have the result of the container's health checks. They are empty if it has none.

	Health       runtime.Health `json:"health,omitempty"`
	HealthReport string         `json:"health_report,omitempty"` // why the task is unhealthy, or cannot be checked
	HealthyAt    time.Time      `json:"healthy_at,omitzero"`     // when the task last became healthy

	Listens string `json:"listens,omitempty"` // TCP ports on which the task can be reached by name, such as "80 443"

	// AnonymousVolumes has the VOLUME paths of the image at which the task has anonymous volumes, separated by colons. Releases up to
	// 0.5.0 record nothing else about them, see [AnonymousSet].
	AnonymousVolumes string `json:"kept,omitempty"`
	// Since is the epoch from which on all attempts at the slot have been on this owner. What attempts before that have left on
	// the node is out of date. Of two attempts that meet after a partition, the one with the lower Since stays.
	Since uint64 `json:"since,omitempty"`
	// ReusedContainer is the id of an earlier attempt's container, if this attempt runs in that. The record has to say so, since
	// the epoch in a container's labels cannot change.
	ReusedContainer string `json:"again,omitempty"`

	// Migration is the progress of moving the task's named volumes to another node, such as "to n2: 40% of 1.1GiB".
	Migration string `json:"carried,omitempty"`
	// MigrationError says why the task's volumes cannot be moved to another node, although the task should leave its own.
	MigrationError string `json:"not_carried,omitempty"`
	// ReplicationError says why the task's volumes have fewer replicas than its job wants, or stale ones.
	ReplicationError string `json:"not_copied,omitempty"`

	// WorkingSet is roughly the memory that the task uses, or 0 if that is little or not known. An attempt begins with the figure of the
	// one before it.
	WorkingSet api.Bytes `json:"working_set,omitempty"`

	// Crashes is the latest series of crashes of the slot's task.
	Crashes Crashes `json:"crashes,omitzero"`
	// Preemptions is the latest series of preemptions of the slot's task.
	Preemptions Preemptions `json:"preemptions,omitzero"`

	// The next four fields say what the sentences in Reason, AuctionReason, MigrationError and ReplicationError mean. Nodes decide by
	// them, and not by the sentences. Only the setters below change a sentence, so that its kind always fits.

	ReasonKind      reason.Kind `json:"reason_code,omitempty"`
	AuctionKind     reason.Kind `json:"because_code,omitempty"`
	MigrationKind   reason.Kind `json:"not_carried_code,omitempty"`
	ReplicationKind reason.Kind `json:"not_copied_code,omitempty"`

	// Over means that the program of a service has ended, and does not start again before the job's template changes. If it has
	// ended well, the state is Stopped. A batch task sets it only when it has passed its time limit.
	Over bool `json:"over,omitempty"`
	// Declined means that the award was refused: the attempt has not run and never will.
	Declined bool `json:"declined,omitempty"`
	// Replaces is the template hash of the last good task of the slot. It is set only while this attempt, which has another
	// template, has not yet run for as long as [api.Job.Monitor] says. Until then the old instance goes on, and no other slot is
	// updated. If a task was released so that the next attempt can start, Replaces is that task's own template hash. So it is
	// in a rebalance, see [Assignment.OnRebalanceTrial].
	Replaces string `json:"replaces,omitempty"`
	// RequiredPorts are the published TCP ports on which the old instance accepts connections, such as "80 443". This attempt is
	// good only once it does so too, and the field is set until then.
	RequiredPorts string `json:"answered,omitempty"`
	// RequiredTargets is the same for domains: the container ports to which those lead that the old instance serves.
	RequiredTargets string `json:"required_targets,omitempty"`
	// RequiredAuth is the same for the container ports at which the old instance answers for forward-auth.
	RequiredAuth string `json:"required_auth,omitempty"`
	// PortsDeferred says that the attempt becomes good without those ports, and only its update waits for them. See
	// [Assignment.DeferPorts].
	PortsDeferred bool `json:"ports_deferred,omitempty"`
	// DomainPort is the container port at which the tasks before this attempt have served the domains that name no port, or 0. So a
	// new version that opens a lower port, as for metrics, does not get the requests there.
	DomainPort int `json:"domain_port,omitempty"`
	// OwnsNetwork says that sidecars, which are tasks of other jobs, use this task's network namespace. Ports that are open there
	// may be theirs, and they follow only when this attempt is good.
	OwnsNetwork bool `json:"lends,omitempty"`
	// Earlier is the old instance that serves the slot until this attempt is good, or nil.
	Earlier *Earlier `json:"earlier,omitempty"`

	Key        SlotKey      `json:"-"`
	Stamp      gossip.Stamp `json:"-"`
	Unreadable bool         `json:"-"` // the record cannot be read: only Key and Stamp are known

	// SeenAt is when this node received this version of the record. It is zero if the node had it when it started.
	SeenAt time.Time `json:"-"`
}

// SlotKind declares the records a/JOB/INCARNATION/SLOT. Each stays exactly as long as its job has that incarnation.
// The table remembers a removed job for a while, and so its slots too: all nodes see the last of its tasks stop.
var SlotKind = declare(Kind[SlotKey, *Assignment]{
	Traits: Traits{
		Prefix: SlotPrefix,
		Parent: func(key string) (string, int64, error) {
			k, err := ParseSlotKey(key)
			return JobKey(k.Job), k.Incarnation, err
		},
	},
	Key:        ParseSlotKey,
	Decode:     DecodeAssignment,
	Unreadable: UnreadableSlot,
})

func (a *Assignment) stamp() *gossip.Stamp { return &a.Stamp }

// Earlier describes the old instance of a slot, which goes on serving although another attempt has followed it.
//
// The old container runs until the new one is good: it runs, is healthy and, if the job was changed, has been so for
// [api.Job.Monitor]. If the new one fails, the old one stays. The slot's record is about the last attempt, but names the old
// instance too, so that all nodes know what serves the slot. The owner of the new attempt writes that when it accepts the award.
// Once the new attempt has ended, only the node with the old instance writes the record, since only that node sees the instance
// end.
type Earlier struct {
	Epoch       uint64     `json:"epoch"`
	Node        api.NodeID `json:"node"`
	Hash        string     `json:"template_hash,omitempty"`
	ContainerID string     `json:"container_id"`
	StartedAt   time.Time  `json:"started_at,omitzero"` // zero while the instance does not run, and is to be started again
	Listens     string     `json:"listens,omitempty"`   // TCP ports on which the instance can be reached, such as "80 443"
	HealthyAt   time.Time  `json:"healthy_at,omitzero"` // when the instance last became healthy
}

// SetReason records why the attempt is in its state. Nil clears the reason.
func (a *Assignment) SetReason(why *reason.Reason) { a.Reason, a.ReasonKind = why.String(), why.Kind() }

// SetAuctionReason records why the slot was auctioned.
func (a *Assignment) SetAuctionReason(why *reason.Reason) {
	a.AuctionReason, a.AuctionKind = why.String(), why.Kind()
}

// SetMigrationError records why the task's volumes cannot migrate, in a sentence that is cut after n bytes. Nil clears the error.
func (a *Assignment) SetMigrationError(why *reason.Reason, n int) {
	a.MigrationError, a.MigrationKind = reason.Cut(why.String(), n), why.Kind()
}

// SetReplicationError records what is wrong with the replicas of the task's volumes, in a sentence that is cut after n bytes. Nil clears
// the error.
func (a *Assignment) SetReplicationError(why *reason.Reason, n int) {
	a.ReplicationError, a.ReplicationKind = reason.Cut(why.String(), n), why.Kind()
}

// Paused reports whether the attempt's container is paused.
func (a *Assignment) Paused() bool { return a.ReasonKind == reason.KindPaused }

// WhyEnded returns the reason of an attempt that was restarted in place, without the words before the colon that say so.
func (a *Assignment) WhyEnded() string {
	if _, why, ok := strings.Cut(a.Reason, ": "); ok && a.ReasonKind == reason.KindRestarted {
		return why
	}
	return a.Reason
}

// Epoch returns the number of the attempt. It rises with each award of the slot.
func (a *Assignment) Epoch() uint64 { return a.Stamp.Major }

// Ran returns the epoch in which the attempt ran. It is lower than Epoch once a batch task is complete, since such a record gets
// the highest possible epoch.
func (a *Assignment) Ran() uint64 {
	if a.RanEpoch != 0 {
		return a.RanEpoch
	}
	return a.Stamp.Major
}

// Owner returns the node that has the slot.
func (a *Assignment) Owner() api.NodeID { return api.NodeID(a.Stamp.Mid) }

// OwnedSince returns the epoch since which the owner has had the slot without a break.
func (a *Assignment) OwnedSince() uint64 { return cmp.Or(a.Since, a.Ran()) }

// Involves reports whether the node owns the slot, or has the old instance that serves it until the current attempt is good.
func (a *Assignment) Involves(id api.NodeID) bool {
	return a.Owner() == id || a.Earlier != nil && a.Earlier.Node == id
}

// Accepted reports whether the owner has accepted the award. Before that, nobody has the slot.
func (a *Assignment) Accepted() bool { return a.State != Awarded && !a.Declined }

// IsFirst reports whether the record is about the first attempt at a slot, and that has neither ended nor restarted.
func (a *Assignment) IsFirst() bool { return a.Epoch() <= 1 && a.State.Live() && a.Restarts == 0 }

// Good reports whether the attempt can take the place of an old instance: it runs, has done so for long enough after an update,
// is healthy if it has checks, and listens on the old instance's ports.
func (a *Assignment) Good() bool {
	return a.State == api.Running && a.Replaces == "" && a.passesChecks() && !a.MissesPorts()
}

// passesChecks reports whether the task is healthy, or has no health checks.
func (a *Assignment) passesChecks() bool { return a.Health == "" || a.Health == runtime.Healthy }

// LastGood returns the template hash of the last good task of the slot, or "" if none is known.
func (a *Assignment) LastGood() string {
	if a.Replaces == "" && a.State == api.Running && !a.Unreadable {
		return a.Hash
	}
	return a.Replaces
}

// Unproven reports whether the task runs in place of a good one, and has not yet done so for long enough to count as good itself.
func (a *Assignment) Unproven() bool { return a.State == api.Running && a.Replaces != "" }

// OnRebalanceTrial reports whether a rebalance has begun the attempt, and it has not proved itself. If it fails, that says nothing about
// the version of its job, which runs well in the old instance.
func (a *Assignment) OnRebalanceTrial() bool {
	return a.AuctionKind == reason.KindRebalanced && a.Replaces != ""
}

// RunsWell reports whether the task is good, and has run for at least as long as spec has a new task monitored.
func (a *Assignment) RunsWell(spec *api.Job, now time.Time) bool {
	return a.Good() && now.Sub(a.StartedAt) >= spec.Monitor()
}

// IsOver reports whether the task has ended, and is not to start again while j keeps its template.
func (a *Assignment) IsOver(j *Job) bool { return a.Over && a.IsCurrent(j) }

// RestartPending reports whether the task has ended and its owner will start it again after
// a pause. The owner still serves the slot.
func (a *Assignment) RestartPending() bool { return a.State == api.Starting && !a.FinishedAt.IsZero() }

// AwaitsDisk reports whether the attempt's start waits until the disk with its data is mounted.
func (a *Assignment) AwaitsDisk() bool {
	return (a.State == api.Starting || a.State == api.Accepted) && a.ReasonKind == reason.KindAwaitsDisk
}

// AwaitsQuorum reports whether the attempt's start waits until a quorum of voters grants its node the lease of its volumes.
func (a *Assignment) AwaitsQuorum() bool {
	return (a.State == api.Starting || a.State == api.Accepted) && a.ReasonKind == reason.KindAwaitsQuorum
}

// AwaitsNetwork reports whether the attempt is a sidecar whose start waits until the task whose network it joins is running.
func (a *Assignment) AwaitsNetwork() bool {
	return (a.State == api.Starting || a.State == api.Accepted) && a.ReasonKind == reason.KindAwaitsNetwork
}

// AwaitsRoom reports whether the attempt's start waits until the tasks that it preempts are gone.
func (a *Assignment) AwaitsRoom() bool {
	return a.State == api.Accepted && a.ReasonKind == reason.KindAwaitsRoom
}

// Preempted reports whether the attempt is stopping, or was stopped, for a task of a higher priority.
func (a *Assignment) Preempted() bool { return a.ReasonKind == reason.KindPreempted }

// Stuck reports whether the attempt should be running or proven by now, so that a coordinator may give it up. Unchanged is for
// how long its record has not changed. An attempt that waits for room, a disk, a quorum or a network is never stuck, nor is one of a
// job that freezes in a partition.
func (a *Assignment) Stuck(spec api.Job, unchanged time.Duration) bool {
	patience := 2 * time.Duration(spec.StartTimeout)
	if a.RestartPending() {
		patience += runtime.AfterExit(spec, -1, a.Restarts).Delay
	}
	late := a.State.Live() && a.State != api.Running
	if a.Unproven() && a.passesChecks() { // its owner would have said more by now
		late, patience = true, patience+spec.Monitor()
	}
	waits := a.AwaitsDisk() || a.AwaitsQuorum() || a.AwaitsNetwork() || a.AwaitsRoom()
	return !spec.Frozen() && !waits && late && unchanged > patience
}

// CurrentReason returns the attempt's reason if that still holds for a task that runs well, as when it is paused, and nil if it only
// tells of the past.
func (a *Assignment) CurrentReason() *reason.Reason {
	if a.Unreadable || a.Paused() || a.ReasonKind == reason.KindNotRestarted {
		return reason.Stored(a.Reason, a.ReasonKind)
	}
	return nil
}

// EarlierStillRuns reports whether the slot's old instance still runs, and has the template that j wants now. That is so when a
// job was rolled back after a failed update. The assignment may be nil.
func (a *Assignment) EarlierStillRuns(j *Job) bool {
	return a != nil && a.Earlier != nil && a.Earlier.Hash == j.HashFor(a.Key.Slot) && !a.Earlier.StartedAt.IsZero()
}

// AdoptEarlier clears a.Earlier if container c, in which the attempt runs, is that old instance itself. A healthy attempt
// inherits the time since which the instance has been healthy.
func (a *Assignment) AdoptEarlier(c *runtime.Container) {
	if e := a.Earlier; e != nil && e.ContainerID == c.ID {
		a.Earlier = nil
		if a.Health == runtime.Healthy && !e.HealthyAt.IsZero() {
			a.HealthyAt = e.HealthyAt
		}
	}
}

// AnonymousVolumesOf returns the value that a.AnonymousVolumes should have for container c of the attempt. If c lists none, it
// may not have been inspected yet, so the recorded value stays unless the record is about another container.
func (a *Assignment) AnonymousVolumesOf(c *runtime.Container) string {
	if len(c.Kept) == 0 && (a.ContainerID == c.ID || a.ContainerID == "") {
		return a.AnonymousVolumes
	}
	return strings.Join(c.Kept, ":")
}

// AnonymousPaths lists the paths in a.AnonymousVolumes.
func (a *Assignment) AnonymousPaths() []string {
	return strings.FieldsFunc(a.AnonymousVolumes, func(r rune) bool { return r == ':' })
}

// Record encodes the assignment for the table.
func (a *Assignment) Record(now time.Time) (gossip.Record, error) {
	return Encode(a.Key.Record(), a, a.Stamp, false, now)
}

// DecodeAssignment reads the record of a slot.
func DecodeAssignment(r gossip.Record) (*Assignment, error) {
	a, key, err := decode[Assignment](r, ParseSlotKey)
	if err != nil {
		return nil, err
	}
	if !a.State.Live() && !a.State.Final() && a.State != api.Stopping && a.State != Awarded {
		return nil, fmt.Errorf("decode %s: state %.40q is unknown to this version of orch", r.Key, a.State)
	}
	if len(a.Hash) > maxHash {
		return nil, fmt.Errorf("decode %s: template hash is too long: %d bytes (limit %d)", r.Key, len(a.Hash), maxHash)
	}
	a.Failures, a.Restarts = max(a.Failures, 0), max(a.Restarts, 0)
	a.WorkingSet = plausibleMemory(a.WorkingSet)
	a.Key, a.Stamp = key, r.Stamp
	a.deriveKinds()
	return a, nil
}

// UnreadableSlot returns what the key and the stamp say of a slot whose record cannot be read: the
// epoch and the owner. The owner counts as serving the slot for as long as it is alive, and its
// task is not replaced for having another template.
func UnreadableSlot(r gossip.Record, why error) *Assignment {
	key, err := ParseSlotKey(r.Key)
	if err != nil {
		return nil
	}
	return &Assignment{State: api.Running, Reason: reason.Cut(why.Error(), 200), Key: key, Stamp: r.Stamp, Unreadable: true}
}

// An exited container that no slot wants is kept for its logs while its job exists, within these limits. They keep a task that
// fails again and again from filling the disk.
const (
	LogsKept   = 24 * time.Hour // how long after its exit a container is kept
	ExitedKept = 3              // how many exited containers of one slot are kept
)
