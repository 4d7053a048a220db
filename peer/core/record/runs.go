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
// A batch job runs again as a new incarnation, and the table forgets the slots of the one before. So this record says which
// incarnations were runs of one job. Nodes keep the containers of these runs for their logs. Nodes of version 0.2.0 pass the
// record on, and remove the containers at once.
type Runs struct {
	Runs []EarlierRun `json:"runs"` // oldest first

	Job     string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"`
	Removed bool         `json:"-"`
}

// RunsKind declares the records e/JOB.
var RunsKind = declare(Kind[string, *Runs]{
	Traits: Traits{Prefix: RunsPrefix, Transient: true},
	Key:    nameIn[string],
	Decode: decodeRuns,
})

func (r *Runs) stamp() *gossip.Stamp { return &r.Stamp }

// EarlierRun is one past run of a batch job.
type EarlierRun struct {
	Incarnation int64     `json:"life"`
	Tasks       []RunTask `json:"tasks"` // sorted by slot; if they do not all fit into the record, only the first ones
}

// RunTask says how one task of a past run has ended.
type RunTask struct {
	Slot  int          `json:"slot"`
	Stamp gossip.Stamp `json:"stamp"` // the stamp of Ended, which its JSON lacks
	Ended Assignment   `json:"ended"` // the last record of the slot
}

// Record encodes the run history for the table. If the history is too large, it is trimmed in place: first the oldest runs are dropped,
// and then tasks of the remaining run.
func (r *Runs) Record(now time.Time) (gossip.Record, error) {
	b, err := json.Marshal(r)
	for err == nil && len(b) > gossip.MaxValue {
		if len(r.Runs) > 1 {
			r.Runs = r.Runs[1:]
		} else {
			r.Runs[0].Tasks = r.Runs[0].Tasks[:len(r.Runs[0].Tasks)/2]
		}
		b, err = json.Marshal(r)
	}

	if err != nil {
		return gossip.Record{}, fmt.Errorf("encode the earlier runs of %s: %w", r.Job, err)
	}
	return gossip.Record{Key: RunsPrefix + r.Job, Value: b, Stamp: r.Stamp, Removed: r.Removed, Time: now.UnixMilli()}, nil
}

func decodeRuns(rec gossip.Record) (*Runs, error) {
	r, job, err := decode[Runs](rec, nameIn[string])
	if err != nil {
		return nil, err
	}

	r.Job = job
	r.Stamp = rec.Stamp
	r.Removed = rec.Removed
	for _, run := range r.Runs {
		for i := range run.Tasks {
			t := &run.Tasks[i]
			t.Ended.Key = SlotKey{Job: job, Incarnation: run.Incarnation, Slot: t.Slot}
			t.Ended.Stamp = t.Stamp
		}
	}
	return r, nil
}
