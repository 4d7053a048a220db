package record

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// RunsPrefix begins the key of the record of a job's earlier runs. It sorts before the key of the job, and so arrives first when
// two nodes compare their tables.
const RunsPrefix = "e/"

// Runs is the record of how the earlier runs of a batch job have ended. The Major of its stamp is the incarnation that followed
// them.
//
// A batch job runs again as a new incarnation, and the table forgets the slots of the one before. So this record says which incarnations
// were runs of one job. Nodes keep the containers of these runs for their logs.
type Runs struct {
	Runs []EarlierRun `json:"runs"` // oldest first
	// FailedLookup is set if the run that followed them has asked for the newest image in vain.
	FailedLookup FailedLookup `json:"failed_lookup,omitzero"`

	Job     string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"`
	Removed bool         `json:"-"`
}

// FailedLookup says that a run has kept the image of the run before it, because the registry lookup failed.
type FailedLookup struct {
	Why    string `json:"why"`
	Digest string `json:"digest"` // of the image that was kept
	Runs   int    `json:"runs"`   // how many runs in a row have kept it
}

// FailedLookupOf returns the failed lookup of the job's current run. It is zero if there was none, or a user has since changed the
// image or the pull policy. The history may be nil.
func (r *Runs) FailedLookupOf(job *Job) FailedLookup {
	isCurrent := r != nil && !r.Removed && r.Stamp.Major == job.Stamp.Major
	if !isCurrent || job.Spec.Pull != "always" || job.Spec.Digest != r.FailedLookup.Digest {
		return FailedLookup{}
	}
	return r.FailedLookup
}

// RunsKind declares the records e/JOB.
var RunsKind = declare(Kind[string, *Runs]{
	Prefix:    RunsPrefix,
	Transient: true,
	ParseKey:  nameIn[string],
	Decode:    decodeRuns,
})

func (r *Runs) stamp() *gossip.Stamp { return &r.Stamp }

// EarlierRun is one past run of a batch job.
type EarlierRun struct {
	Incarnation int64     `json:"life"`
	Tasks       []RunTask `json:"tasks"` // sorted by slot; if they do not all fit into the record, only the first ones
}

// RunTask says how one task of a past run has ended.
type RunTask struct {
	Slot       int          `json:"slot"`
	Stamp      gossip.Stamp `json:"stamp"` // the stamp of FinalState, which its JSON lacks
	FinalState Assignment   `json:"ended"` // the last record of the slot
}

// Record encodes the run history for the table. A history that is too large is trimmed in place until it fits.
func (r *Runs) Record(now time.Time) (gossip.Record, error) {
	for {
		value, err := json.Marshal(r)
		if err != nil {
			return gossip.Record{}, fmt.Errorf("cannot encode the run history of job %s: %w", r.Job, err)
		}
		if len(value) <= gossip.MaxValue {
			return gossip.Record{
				Key:     RunsPrefix + r.Job,
				Value:   value,
				Stamp:   r.Stamp,
				Removed: r.Removed,
				Time:    now.UnixMilli(),
			}, nil
		}
		r.trim()
	}
}

// trim drops the oldest run. If only one run is left, it drops the second half of that run's tasks instead.
func (r *Runs) trim() {
	if len(r.Runs) > 1 {
		r.Runs = r.Runs[1:]
		return
	}
	run := &r.Runs[0]
	run.Tasks = run.Tasks[:len(run.Tasks)/2]
}

// decodeRuns decodes the record of a job's run history.
func decodeRuns(r gossip.Record) (*Runs, error) {
	history, job, err := decode[Runs](r, nameIn[string])
	if err != nil {
		return nil, err
	}

	history.Job = job
	history.Stamp = r.Stamp
	history.Removed = r.Removed

	// Fill in the key and stamp of each task's final assignment, which are not part of its JSON.
	for _, run := range history.Runs {
		for i := range run.Tasks {
			task := &run.Tasks[i]
			task.FinalState.Key = SlotKey{Job: job, Incarnation: run.Incarnation, Slot: task.Slot}
			task.FinalState.Stamp = task.Stamp
		}
	}
	return history, nil
}
