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

// maxHash bounds the length of a template hash in a record, in bytes.
const maxHash = 128

// Job is a job as the table has it. A Job is never changed in place: a new
// version is a copy.
type Job struct {
	Spec           api.Job   `json:"spec"`
	Stopped        bool      `json:"stopped,omitempty"`
	RestartSeq     uint64    `json:"restart_seq,omitempty"`
	UpdatedAt      time.Time `json:"updated_at"`
	Previous       *api.Job  `json:"previous,omitempty"` // the specification before this one, or the last that worked, with its generation and ETag
	Keys           []UsedKey `json:"keys,omitempty"`     // of the last requests that changed the job, oldest first
	Restored       int64     `json:"restored,omitempty"` // the life that `orch recover` made this one from
	Awarder        *Awarder  `json:"taker,omitempty"`    // who alone awards the tasks, if each runs at most once
	Rollback       *Rollback `json:"back,omitempty"`     // why the coordinator wrote this version; nil if a person did
	RemovedVolumes []int64   `json:"without,omitempty"`  // removed volumes that the tasks must not find again, by Volume.Made
	Timer          Timer     `json:"timer,omitzero"`     // what a job with a schedule has besides
	Forced         bool      `json:"forced,omitempty"`   // of a removed job: its tasks are killed, not asked to end
	// Hash is the template hash that the tasks should have, as the node that wrote the record
	// computed it. If each release computed it from the fields it knows, nodes of two releases
	// would replace each other's tasks for ever.
	Hash   string `json:"template_hash,omitempty"`
	Format int    `json:"format,omitempty"` // of the record, see Format; 0 is the first

	Stamp       gossip.Stamp `json:"-"`
	Removed     bool         `json:"-"`
	ETag        string       `json:"-"` // the version, and a hash of the whole record
	EarlierRuns *Runs        `json:"-"` // the earlier runs, if this version begins another one
	Unknown     string       `json:"-"` // a field of the record that this release does not know, or ""

	Schedule Schedule  `json:"-"` // of a job that has one
	Due      time.Time `json:"-"` // when its next run should begin
}

// Incarnation returns when the job was created, in Unix milliseconds. It tells apart jobs of the same
// name.
func (j *Job) Incarnation() int64 { return int64(j.Stamp.Major) }

// Version returns the number of writes to this life.
func (j *Job) Version() uint64 { return j.Stamp.Minor }

// Wants reports whether the specification wants slot i to be running or complete. Of a global job, it
// wants one on each node; which nodes that are now, [world.World.Wants] says.
func (j *Job) Wants(i int) bool {
	return j != nil && !j.Removed && !j.Stopped && !j.Timer.Waits && (i < j.Spec.Replicas && !j.Lifecycle().Global || i >= api.MaxReplicas && j.Lifecycle().Global)
}

// FailoverAfter returns how long the job waits for a node that is away.
func (j *Job) FailoverAfter() time.Duration { return time.Duration(j.Spec.FailoverAfter) }

// Slot returns the key of slot i.
func (j *Job) Slot(i int) SlotKey {
	return SlotKey{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slot: i}
}

// SpecOf returns the specification of the tasks with that template hash: the present one or the one
// before it, even if `orch restart` has changed the hash since. It returns nil if the hash is
// older.
func (j *Job) SpecOf(hash string) *api.Job {
	if hash == j.Hash {
		return &j.Spec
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

// SpecFor returns the specification by which an attempt runs: the one it was awarded for, even if
// the job has changed since, or the present one if that is not known any more.
func (j *Job) SpecFor(a *Assignment) *api.Job { return cmp.Or(j.SpecOf(a.Hash), &j.Spec) }

// AsRead returns the specification with its id, generation and ETag, as users read it.
func (j *Job) AsRead() *api.Job {
	spec := j.Spec.Spec()
	spec.ID, spec.Generation, spec.ETag = fmt.Sprintf("%s-%d", j.Spec.Name, j.Incarnation()), j.Version(), j.ETag
	spec.Template = j.Hash
	if j.Rollback != nil {
		spec.RolledBack = &api.RolledBack{From: j.Rollback.From, Reason: j.Rollback.Why}
	}
	spec.CreatedAt, spec.UpdatedAt = time.UnixMilli(j.Incarnation()).UTC(), j.UpdatedAt
	return &spec
}

// Records returns the records that a write of this version consists of. That of the job is the first.
func (j *Job) Records(now time.Time) ([]gossip.Record, error) {
	r, err := j.Record(now)
	if err != nil || j.EarlierRuns == nil {
		return []gossip.Record{r}, err
	}
	ran, err := j.EarlierRuns.Record(now)
	return []gossip.Record{r, ran}, err
}

// Record encodes the job for the table.
func (j *Job) Record(now time.Time) (gossip.Record, error) {
	if j.Removed { // its variables may be secret, and nobody needs them any more
		gone := *j
		gone.Spec.Env, gone.Previous = map[string]string{}, nil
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

// DecodeJob reads a job and checks everything that the rest of the package relies on. The
// record of a removed job need not be readable.
func DecodeJob(r gossip.Record, zones Zones) (*Job, error) {
	j, err := ReadJob(r.Value)
	if err != nil && r.Removed {
		j = &Job{Spec: api.NewJob()}
		j.Spec.Name, err = strings.TrimPrefix(r.Key, JobPrefix), nil
	}
	if err != nil {
		return nil, fmt.Errorf("decode %.80q: %w", r.Key, err)
	}
	if r.Key != JobKey(j.Spec.Name) || !api.ValidJobName(j.Spec.Name) || r.Stamp.Major > 1<<62 {
		return nil, fmt.Errorf("decode %.80q: it names job %.80q", r.Key, j.Spec.Name)
	}
	j.Spec = j.Spec.Spec()
	j.Stamp, j.Removed = r.Stamp, r.Removed
	if j.Hash == "" {
		j.Hash = j.Spec.TemplateHash(j.RestartSeq)
	}
	j.ETag = Etag(r)
	if len(j.Keys) > KeysKept {
		j.Keys = j.Keys[len(j.Keys)-KeysKept:]
	}
	if err := j.SetDue(zones); err != nil {
		return nil, fmt.Errorf("decode %.80q: %w", r.Key, err)
	}
	return j, nil
}

// ReadJob decodes the value of a job's record. If the record has a field that this release
// does not know, Unknown names it; [Core.Next] then refuses to write over the record.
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
		return nil, fmt.Errorf("it is of format %d, and this release of orch reads %d: upgrade orch here", j.Format, Format)
	}
	if len(j.Hash) > maxHash {
		return nil, fmt.Errorf("its template hash has %d bytes (at most %d)", len(j.Hash), maxHash)
	}
	return j, j.Spec.Workable()
}

// Etag returns the version of a job and a hash of its record. The two sides of a partition can
// write the same version, but not the same ETag.
func Etag(r gossip.Record) string {
	stamp, _ := json.Marshal(r.Stamp) // plain values: cannot fail
	sum := sha256.Sum256(append(stamp, r.Value...))
	return fmt.Sprintf("%d-%x", r.Stamp.Minor, sum[:4])
}
