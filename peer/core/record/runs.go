package record

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// A batch job whose tasks run at most once runs again as a new life of its name, and the table forgets the slots of
// the life before. So a record of its own says which lives are runs of one job, and how they ended. Nodes keep the
// containers of these runs for their logs, like those of earlier attempts. Nodes of the second release pass the record
// on, and remove the containers at once.

// RunsPrefix begins the key of the record of the earlier runs of a job. It sorts before the job itself, and so comes
// first when two nodes compare their tables.
const RunsPrefix = "e/"

// Runs are the earlier runs of a job. Major of its stamp is the life that followed them.
type Runs struct {
	Runs []EarlierRun `json:"runs"` // oldest first

	Job     string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"`
	Removed bool         `json:"-"`
}

// EarlierRun is one of them.
type EarlierRun struct {
	Incarnation int64     `json:"life"`
	Tasks       []RunTask `json:"tasks"` // by slot; if there are very many, only the first
}

// RunTask says how a task has ended.
type RunTask struct {
	Slot  int          `json:"slot"`
	Stamp gossip.Stamp `json:"stamp"` // of the record
	Ended Assignment   `json:"ended"` // the record that the slot had last
}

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
