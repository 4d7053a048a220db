package record

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// CountPrefix begins the key of the record of an autoscaled job's number of tasks.
const CountPrefix = "k/"

// CountKey identifies the count of one incarnation of a job.
type CountKey struct {
	Job         string
	Incarnation int64
}

// TableKey returns the key of the count's record in the table.
func (k CountKey) TableKey() string {
	return CountPrefix + k.Job + "/" + strconv.FormatInt(k.Incarnation, 10)
}

// Count is the record of the number of tasks that autoscaling has chosen for a job. As a part of
// the job's record, it would fill the history and overwrite the concurrent changes of users.
//
// Its stamp orders by the number of decreases, and then by the number of tasks. Of concurrent
// increases, the largest therefore wins, whichever side of a partition has written more often.
type Count struct {
	Tasks  int    `json:"tasks"`
	Period uint64 `json:"period"` // the ID of the [ScalingPeriod] in which the count is valid

	From      int       `json:"from"`   // the number of tasks before; equal to Tasks if only the job's bounds have changed
	CPU       api.CPUs  `json:"cpu"`    // the total use that caused the change
	Target    api.CPUs  `json:"target"` // the job's target for each task at that time
	ChangedAt time.Time `json:"changed_at"`

	Key   CountKey     `json:"-"`
	Stamp gossip.Stamp `json:"-"`
}

// A ScalingPeriod lasts from the write that turns autoscaling on until the write that turns it off
// or scales the job to zero. It keeps the count of an earlier period from taking effect again.
type ScalingPeriod struct {
	ID      uint64 `json:"id"`      // the version of the job that began the period
	Initial int    `json:"initial"` // the number of tasks until the period has a [Count]
}

// CountKind declares the records k/JOB/INCARNATION.
var CountKind = declare(Kind[CountKey, *Count]{
	Prefix:    CountPrefix,
	Transient: true,
	Parent: func(key string) (string, int64, error) {
		k, err := parseCountKey(key)
		return JobKey(k.Job), k.Incarnation, err
	},
	ParseKey: parseCountKey,
	Decode:   decodeCount,
})

func (c *Count) stamp() *gossip.Stamp { return &c.Stamp }

// Record encodes the count for the table. A count has no tombstone: it leaves with its job.
func (c *Count) Record(now time.Time) (gossip.Record, error) {
	const removed = false
	return Encode(c.Key.TableKey(), c, c.Stamp, removed, now)
}

func parseCountKey(key string) (CountKey, error) {
	job, number, _ := strings.Cut(strings.TrimPrefix(key, CountPrefix), "/")
	incarnation, err := strconv.ParseInt(number, 10, 64)
	parsed := CountKey{Job: job, Incarnation: incarnation}
	if err != nil || !api.ValidJobName(job) || parsed.TableKey() != key {
		return CountKey{}, fmt.Errorf("invalid record key %.80q for a number of tasks", key)
	}
	return parsed, nil
}

func decodeCount(r gossip.Record) (*Count, error) {
	count, key, err := decode[Count](r, parseCountKey)
	if err != nil {
		return nil, err
	}

	count.Key = key
	count.Stamp = r.Stamp
	return count, nil
}

// CountKey returns the key of the job's count.
func (j *Job) CountKey() CountKey { return CountKey{Job: j.Spec.Name, Incarnation: j.Incarnation()} }

// IsAutoscaled reports whether autoscaling chooses the job's number of tasks. Zero replicas suspend it.
func (j *Job) IsAutoscaled() bool { return j.Spec.Autoscale.Max > 0 && j.Spec.Replicas > 0 }

// Replicas returns how many tasks a replicated job has while it runs. If the job is autoscaled,
// Spec.Replicas is only the minimum.
func (j *Job) Replicas() int {
	if !j.IsAutoscaled() {
		return j.Spec.Replicas
	}
	return j.WithinBounds(j.StoredReplicas())
}

// WithinBounds limits a number of tasks to the minimum and the maximum of an autoscaled job.
func (j *Job) WithinBounds(tasks int) int {
	return max(j.Spec.Replicas, min(tasks, j.Spec.Autoscale.Max, api.MaxReplicas))
}

// StoredReplicas returns the number of tasks of an autoscaled job before its bounds are applied.
func (j *Job) StoredReplicas() int {
	if count := j.CurrentCount(); count != nil {
		return count.Tasks
	}
	return j.Scaling.Initial
}

// CurrentCount returns the job's count if that is in effect, or nil.
func (j *Job) CurrentCount() *Count {
	if j.Count == nil || !j.IsAutoscaled() || j.Count.Period != j.Scaling.ID {
		return nil
	}
	return j.Count
}

// ChangedAt returns when the job or its number of tasks last changed.
func (j *Job) ChangedAt() time.Time {
	if count := j.CurrentCount(); count != nil && count.ChangedAt.After(j.UpdatedAt) {
		return count.ChangedAt
	}
	return j.UpdatedAt
}

// WantedSince returns the time of the last change that may have added the slot to the job.
func (j *Job) WantedSince(slot int) time.Time {
	if count := j.CurrentCount(); count != nil && slot >= count.From {
		return j.ChangedAt()
	}
	return j.UpdatedAt
}

// SetScalingPeriod begins, continues or ends the period of a new job version. The old version may be nil.
func (j *Job) SetScalingPeriod(old *Job) {
	switch {
	case !j.IsAutoscaled():
		j.Scaling = ScalingPeriod{}
	case old == nil || old.Incarnation() != j.Incarnation():
		j.Scaling = ScalingPeriod{ID: j.Version(), Initial: j.Spec.Replicas}
	case !old.IsAutoscaled():
		// A busy service keeps its tasks, even if the same write lowers its replicas to a minimum.
		j.Scaling = ScalingPeriod{ID: j.Version(), Initial: j.WithinBounds(old.Spec.Replicas)}
	}
}

// decreaseBits is the part of a stamp's Major that counts decreases. The period is above it, so
// that a partitioned node cannot overwrite the count of a period that it has missed.
const decreaseBits = 24

// NextCount returns the record that changes the job's stored number of tasks to a different one.
func (w Writer) NextCount(job *Job, tasks int, cpu api.CPUs, now time.Time) *Count {
	major := job.Scaling.ID << decreaseBits
	if job.CurrentCount() != nil {
		major = job.Count.Stamp.Major
	} else if job.Count != nil {
		major = max(major, job.Count.Stamp.Major+1)
	}
	if tasks < job.StoredReplicas() {
		major++
	}

	return &Count{
		Tasks:     tasks,
		Period:    job.Scaling.ID,
		From:      job.Replicas(),
		CPU:       cpu,
		Target:    job.Spec.Autoscale.CPU,
		ChangedAt: now.UTC(),
		Key:       job.CountKey(),
		Stamp:     gossip.Stamp{Major: major, Minor: uint64(tasks), Writer: string(w)},
	}
}
