package record

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// JobPrefix begins the key of every job in the table.
const JobPrefix = "j/"

// JobKey returns the key of a job in the table.
func JobKey(name string) string { return JobPrefix + name }

// maxHash bounds the length of a template hash in a record, in bytes.
const maxHash = 128

// Format is the newest format of a job's record that this release reads. Every node gossips its own. A node that cannot read a
// record must not act on it at all, so it is asked neither to coordinate that job nor to bid for it.
const Format = api.FormatFive

// Job is the record of a job. A Job is never changed in place: a new version is a modified copy.
type Job struct {
	Spec       api.Job   `json:"spec"`
	Stopped    bool      `json:"stopped,omitempty"`     // a user has stopped the job, so that it wants no tasks
	RestartSeq uint64    `json:"restart_seq,omitempty"` // counts the restarts by users, and is part of the template hash
	UpdatedAt  time.Time `json:"updated_at"`
	// Previous is the specification before this one, or the last one that worked, with its generation and ETag. A rollback
	// returns to it.
	Previous *api.Job `json:"previous,omitempty"`
	// CanarySlots are the slots of a global job that have its canaries, see [Job.Holds].
	CanarySlots []int `json:"canary_slots,omitempty"`
	// Keys has the idempotency keys of the last requests that changed the job, oldest first. Entries that name a token come
	// before them, see [SignatureOf] and [ConfinementPrefix].
	Keys []UsedKey `json:"keys,omitempty"`
	// Restored is the quarantined incarnation from which `orch recover` made this one, or 0.
	Restored int64 `json:"restored,omitempty"`
	// Awarder is the only node that may award the job's slots. It is nil unless each task runs at most once.
	Awarder *Awarder `json:"taker,omitempty"`
	// Rollback says why a coordinator wrote this version in place of one that failed. It is nil for any other version.
	Rollback *Rollback `json:"back,omitempty"`
	// Deployed has, by secret, the After of each deployed value that Spec keeps. It tells a node that lacks the record of such a value
	// to wait for it, and not to take the secret's current one.
	Deployed map[string]time.Time `json:"deployed,omitempty"`
	// RemovedVolumes has the incarnations of removed volumes whose data the job's tasks must not find again.
	RemovedVolumes []int64 `json:"without,omitempty"`
	Timer          Timer   `json:"timer,omitzero"`   // the state of the cron schedule, if the job has one
	Forced         bool    `json:"forced,omitempty"` // the job was removed by force: its tasks are killed, not asked to end
	// StopTimeout replaces the stop timeout of the tasks that the write of this version ends. It is nil unless a user has asked for it.
	StopTimeout *api.Duration `json:"stop_timeout,omitempty"`
	// Hash is the template hash that the tasks should have, as the node that wrote the record
	// computed it. If each release computed it from the fields it knows, nodes of two releases
	// would replace each other's tasks for ever.
	Hash   string `json:"template_hash,omitempty"`
	Format int    `json:"format,omitempty"` // the format of this record, see [Format]; 0 is the first

	Stamp   gossip.Stamp `json:"-"`
	Removed bool         `json:"-"`
	ETag    string       `json:"-"` // the version, and a hash of the whole record
	// EarlierRuns is the record that has to be written together with this version, if this version begins another run of a batch
	// job. It is nil in a decoded job.
	EarlierRuns *Runs  `json:"-"`
	Unknown     string `json:"-"` // the name of a field of the record that this release does not know, or ""

	Schedule Schedule  `json:"-"` // the parsed Spec.Schedule, if there is one
	Due      time.Time `json:"-"` // when the next scheduled run should begin; zero without a schedule
}

// JobKind declares the records j/NAME. It has no Decode, since [DecodeJob] needs time zones.
var JobKind = declare(Kind[string, *Job]{
	Traits: Traits{Prefix: JobPrefix, Subject: called("job"), Created: incarnationOf},
	Key:    nameIn[string],
})

func (j *Job) stamp() *gossip.Stamp { return &j.Stamp }

// Awarder is the only node that awards the slots of a batch job that forbids restarts, and so runs each task at most once. Nodes
// that do not see each other could not agree on who starts a task. The awarder is the node that created the job, for as long as
// that is a member, and then the node that has been a member for the longest.
//
// Before the awarder sends an award, it stores a note of it on several disks: the record of the slot, in the
// name of the node that is to get it, in the state [Awarded]. That node responds with the next version of the record, accepted or
// declined. Only a slot whose last award was declined is awarded again. If the node is lost before its response is known, the
// task may have run, and a user decides what to do.
type Awarder struct {
	Node   api.NodeID `json:"node"`
	Joined int64      `json:"joined"`          // the incarnation of the node's membership, which changes if it joins again
	After  uint64     `json:"after,omitempty"` // how many nodes were the job's awarder before this one
}

// Rollback says that a coordinator wrote a version of a job in place of one that failed. It does so if a task fails soon after
// the job was changed, and the version before was good. A user may change the job at the same time, even on the other side of a
// partition. Then the user's change wins, see [AutoWriter].
type Rollback struct {
	From uint64 `json:"from"` // the version that failed
	Why  string `json:"why"`  // the failure, as a sentence for users that begins with the task and a colon
}

// Incarnation returns when the job was created, in Unix milliseconds. It tells apart jobs of the same name.
func (j *Job) Incarnation() int64 { return int64(j.Stamp.Major) }

// Version returns the number of this version of the job, which rises with each write. Users see it as the generation.
func (j *Job) Version() uint64 { return j.Stamp.Minor }

// Slot returns the key of the job's slot with index i.
func (j *Job) Slot(i int) SlotKey {
	return SlotKey{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slot: i}
}

// Wants reports whether the job wants its slot i to be running or complete. A global job wants the slot of any node here;
// [world.World.Wants] narrows that to the nodes that may run it now. A nil job wants nothing.
func (j *Job) Wants(i int) bool {
	if j == nil || j.Removed || j.Stopped || j.Timer.Waits {
		return false
	}
	if j.Lifecycle().Global {
		return i >= api.MaxReplicas
	}
	return i < j.Spec.Replicas
}

// ShouldRun reports whether the job should have tasks: it is neither removed, nor stopped, nor scaled to zero.
func (j *Job) ShouldRun() bool { return !j.Removed && !j.Stopped && j.Spec.Replicas > 0 }

// FailoverAfter returns how long a node may be away before the job's tasks on it are replaced.
func (j *Job) FailoverAfter() time.Duration { return time.Duration(j.Spec.FailoverAfter) }

// NetworkSlot returns the slot of j whose network namespace slot i of a sidecar job joins: the one with the same index or, if j
// has no such slot, the first.
func (j *Job) NetworkSlot(i int) SlotKey {
	if i >= j.Spec.Replicas && !j.Lifecycle().Global || i < api.MaxReplicas && j.Lifecycle().Global {
		i = 0
	}
	return j.Slot(i)
}

// MayRollBack reports whether j returns to its previous version by itself if tasks of the current one fail. A rollback is never
// rolled back, and no job returns to a version that was not promoted.
func (j *Job) MayRollBack() bool {
	hasTarget := j.Previous != nil && j.Previous.Update.Canary == 0
	return j.Rollback == nil && hasTarget && !j.Lifecycle().Scheduled && j.Spec.Update.FailureAction != api.FailurePause
}

// SpecOf returns the specification of the tasks with that template hash: the current one or the one before it, even if `orch
// restart` has changed the hash since. It returns nil if the hash is older.
func (j *Job) SpecOf(hash string) *api.Job {
	if hash == j.Hash {
		return &j.Spec
	}
	if j.HasCanaries() && hash == j.Previous.Template {
		return j.Previous
	}
	for _, spec := range []*api.Job{&j.Spec, j.Previous} {
		for back := range min(j.RestartSeq, 1) + 1 {
			if spec != nil && spec.TemplateHash(j.RestartSeq-back) == hash {
				return spec
			}
		}
	}
	return nil
}

// SpecFor returns the specification by which attempt a runs: the one it was awarded for, even if the job has changed since, or
// the current one if that is not known any more.
func (j *Job) SpecFor(a *Assignment) *api.Job { return cmp.Or(j.SpecOf(a.Hash), &j.Spec) }

// AsRead returns a copy of the job's specification as users read it, with id, generation, ETag and times filled in.
func (j *Job) AsRead() *api.Job {
	spec := j.Spec.Spec()
	spec.ID = fmt.Sprintf("%s-%d", j.Spec.Name, j.Incarnation())
	spec.Generation = j.Version()
	spec.ETag = j.ETag
	spec.Template = j.Hash
	if j.Rollback != nil {
		spec.RolledBack = &api.RolledBack{From: j.Rollback.From, Reason: j.Rollback.Why}
	}
	spec.CreatedAt = time.UnixMilli(j.Incarnation()).UTC()
	spec.UpdatedAt = j.UpdatedAt
	return &spec
}

// Rehash sets the template hash of j, a new version that follows old (nil for a new job). The hash changes only if the tasks have
// to be replaced.
func (j *Job) Rehash(old *Job) {
	if j.Rollback != nil && old.Previous.Template != "" {
		j.Hash = old.Previous.Template // also if the job was restarted since
		return
	}
	if old != nil && old.Incarnation() == j.Incarnation() && (old.Lifecycle().Scheduled || j.Lifecycle().Scheduled) {
		j.Hash = old.Hash // the next run uses the new specification, and the current one goes on
		return
	}
	if old != nil && old.Incarnation() == j.Incarnation() && old.Spec.TemplateHash(old.RestartSeq) == j.Spec.TemplateHash(j.RestartSeq) {
		j.Hash = old.Hash
		return
	}
	j.Hash = j.Spec.TemplateHash(j.RestartSeq)
}

// SetFormat sets j.Format to the oldest format that can express the record. The previous specification counts too: tasks may
// still run by it, or be started by it again.
func (j *Job) SetFormat() {
	j.Format = j.Spec.Format()
	if len(j.Deployed) > 0 {
		j.Format = max(j.Format, api.FormatFive)
	}
	if j.Previous != nil {
		j.Format = max(j.Format, j.Previous.Format())
	}
}

// Follows reports whether j was made from the version old of the same job, or from a later one, so that its writer knew old.
func (j *Job) Follows(old *Job) bool {
	if j.Timer.Follows != (gossip.Stamp{}) {
		return !j.Overrules(old)
	}
	if j.Lifecycle().Scheduled && old.Lifecycle().Scheduled && j.Version() > old.Version() {
		return true // each run of a job with a schedule is a new incarnation, but its version numbers continue
	}
	prev := j.Previous
	if prev == nil {
		return false
	}
	if incarnation := prev.CreatedAt.UnixMilli(); incarnation != old.Incarnation() {
		return incarnation > old.Incarnation()
	}
	return prev.Generation > old.Version() || prev.ETag == old.ETag
}

// Conflicting reports whether the job version won was written without knowing of the version lost that it replaces: on the other
// side of a partition, or at the same instant. Then the change in lost is void. If one request was executed twice, as by a retry
// on another node, that is no conflict.
func Conflicting(lost, won *Job) bool {
	switch {
	case lost == nil || lost.Removed:
		return false
	case won.Timer.Follows != (gossip.Stamp{}):
		return won.Overrules(lost)
	case len(lost.Keys) > 0 && won.HasKey(lost.Keys[len(lost.Keys)-1]):
		return false
	case lost.Incarnation() == won.Incarnation():
		return lost.Version() == won.Version() && !won.Removed
	}
	return lost.Incarnation() < won.Incarnation() && !won.Follows(lost)
}

// CompareJobs orders two jobs by name, for sorting.
func CompareJobs(a, b *Job) int { return strings.Compare(a.Spec.Name, b.Spec.Name) }

// IsExclusive reports whether two instances of a task of the job must never run at once. Then two nodes that auction the job
// concurrently must not both award a slot, so its auctions wait for the bids of all nodes that they ask.
func IsExclusive(j api.Job) bool { return j.StopFirst() || j.Frozen() }

// Records returns the table records that a write of this version consists of: that of the job, and then that of its earlier runs
// if this version begins another run.
func (j *Job) Records(now time.Time) ([]gossip.Record, error) {
	r, err := j.Record(now)
	if err != nil || j.EarlierRuns == nil {
		return []gossip.Record{r}, err
	}
	ran, err := j.EarlierRuns.Record(now)
	return []gossip.Record{r, ran}, err
}

// Record encodes the job for the table. It leaves out the previous specification if both do not fit, and the environment of a
// removed job.
func (j *Job) Record(now time.Time) (gossip.Record, error) {
	if j.Removed { // its variables may be secret, and nobody needs them any more
		gone := *j
		gone.Spec.Env, gone.Previous = map[string]string{}, nil
		gone.Spec.PostStart, gone.Spec.PreStop = nil, nil // they have variables too
		j = &gone
	}
	r, err := Encode(JobKey(j.Spec.Name), j, j.Stamp, j.Removed, now)
	if len(r.Value) > gossip.MaxValue && j.Previous != nil {
		without := *j
		without.Previous = nil // two of the largest specifications do not fit into one record
		return Encode(r.Key, &without, r.Stamp, r.Removed, now)
	}
	return r, err
}

// DecodeJob decodes the record of a job, and checks everything that the scheduler relies on. The value of a removed job's record
// need not be readable.
func DecodeJob(r gossip.Record, zones Zones) (*Job, error) {
	j, err := ReadJob(r.Value)
	if err != nil && r.Removed {
		j = &Job{Spec: api.NewJob()}
		j.Spec.Name = strings.TrimPrefix(r.Key, JobPrefix)
		err = nil
	}
	if err != nil {
		return nil, fmt.Errorf("decode %.80q: %w", r.Key, err)
	}
	if r.Key != JobKey(j.Spec.Name) || !api.ValidJobName(j.Spec.Name) || r.Stamp.Major > 1<<62 {
		return nil, fmt.Errorf("decode %.80q: invalid record for job %.80q", r.Key, j.Spec.Name)
	}
	j.Spec = j.Spec.Spec()
	j.Stamp, j.Removed = r.Stamp, r.Removed
	if j.Hash == "" {
		j.Hash = j.Spec.TemplateHash(j.RestartSeq)
	}
	j.ETag = ETagOf(r)
	if len(j.Keys) > KeysKept {
		j.Keys = j.Keys[len(j.Keys)-KeysKept:]
	}
	if err := j.SetDue(zones); err != nil {
		return nil, fmt.Errorf("decode %.80q: %w", r.Key, err)
	}
	return j, nil
}

// ReadJob decodes only the value of a job's record. If that has a field that this release does not know, Job.Unknown names it,
// and [change.Editor.Next] refuses to overwrite the record.
func ReadJob(b []byte) (*Job, error) {
	j := &Job{Spec: api.NewJob()}
	strict := json.NewDecoder(bytes.NewReader(b))
	strict.DisallowUnknownFields()
	if err := strict.Decode(j); err != nil || strict.InputOffset() != int64(len(b)) {
		j = &Job{Spec: api.NewJob()}
		if err := wire.Unmarshal(b, j); err != nil {
			return nil, err
		}
		if err != nil {
			j.Unknown = strings.TrimPrefix(err.Error(), "json: unknown field ")
		}
	}
	if j.Format > Format {
		return nil, fmt.Errorf("unsupported format %d (this version of orch reads up to %d): upgrade this node", j.Format, Format)
	}
	if len(j.Hash) > maxHash {
		return nil, fmt.Errorf("template hash is too long: %d bytes (limit %d)", len(j.Hash), maxHash)
	}
	return j, j.Spec.Workable()
}

// ETagOf returns the ETag of a job's record: its version number and a hash of its stamp and value. The two sides of a partition
// can write the same version number, but not the same ETag.
func ETagOf(r gossip.Record) string {
	stamp, _ := json.Marshal(r.Stamp) // plain values: cannot fail
	sum := sha256.Sum256(append(stamp, r.Value...))
	return fmt.Sprintf("%d-%x", r.Stamp.Minor, sum[:4])
}
