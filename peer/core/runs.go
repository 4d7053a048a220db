package core

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// A batch job whose tasks run at most once runs again as a new life of its name, and the table forgets the slots of
// the life before. So a record of its own says which lives are runs of one job, and how they ended. Nodes keep the
// containers of these runs for their logs, like those of earlier attempts. Nodes of the second release pass the record
// on, and remove the containers at once.

// RunsPrefix begins the key of the record of the earlier runs of a job. It sorts before the job itself, and so comes
// first when two nodes compare their tables.
const RunsPrefix = "e/"

// runsKept is how many earlier runs of a job are remembered.
const runsKept = exitedKept

// runsLate is how long after the write of a job a node waits for the record of its earlier runs. It allows for clocks that differ.
const runsLate = 2 * ClockLimit

// Runs are the earlier runs of a job. Major of its stamp is the life that followed them.
type Runs struct {
	Runs []EarlierRun `json:"runs"` // oldest first

	Job     string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"`
	Removed bool         `json:"-"`
}

// EarlierRun is one of them.
type EarlierRun struct {
	Life  int64     `json:"life"`
	Tasks []RunTask `json:"tasks"` // by slot; if there are very many, only the first
}

// RunTask says how a task has ended.
type RunTask struct {
	Slot  int          `json:"slot"`
	Stamp gossip.Stamp `json:"stamp"` // of the record
	Ended Assignment   `json:"ended"` // the record that the slot had last
}

func (r *Runs) record(now time.Time) (gossip.Record, error) {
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

// applyRuns takes in the record of the earlier runs of a job.
func (x *index) applyRuns(rec gossip.Record) (news bool, err error) {
	r := &Runs{Job: strings.TrimPrefix(rec.Key, RunsPrefix), Stamp: rec.Stamp, Removed: rec.Removed}
	if old := x.runs[r.Job]; old != nil && old.Stamp.Compare(r.Stamp) >= 0 {
		return false, nil
	}
	if err := wire.Unmarshal(rec.Value, r); err != nil {
		return false, fmt.Errorf("decode %s: %w", rec.Key, err)
	}
	for i := range r.Runs {
		for n := range r.Runs[i].Tasks {
			t := &r.Runs[i].Tasks[n]
			t.Ended.Key, t.Ended.Stamp = SlotKey{r.Job, r.Runs[i].Life, t.Slot}, t.Stamp
		}
	}
	own(x.owned, &x.runs)[r.Job] = r
	return true, nil
}

// awaitsRuns reports whether the record of the earlier runs of a job may still be on its way. It is written together with
// the job, but an award brings the job alone, and may arrive first.
func (x *index) awaitsRuns(job string, now time.Time) bool {
	j, r := x.jobs[job], x.runs[job]
	if j == nil || j.Removed || !j.Lifecycle().AtMostOnce && !j.Lifecycle().Scheduled {
		return false
	}
	return (r == nil || int64(r.Stamp.Major) < j.Life()) && now.Sub(j.UpdatedAt).Abs() < runsLate
}

// isRun reports whether that life of a job was an earlier run of it, or may still turn out to be one.
func (x *index) isRun(job string, life int64, now time.Time) bool {
	if x.awaitsRuns(job, now) {
		return true
	}
	r := x.runs[job]
	return r != nil && !r.Removed && (life == int64(r.Stamp.Major) || slices.ContainsFunc(r.Runs, func(run EarlierRun) bool { return run.Life == life }))
}

// ofRun returns how slot k ended in an earlier run, or nil.
func (x *index) ofRun(k SlotKey) *Assignment {
	r := x.runs[k.Job]
	if r == nil || r.Removed {
		return nil
	}
	for i := range r.Runs {
		tasks := r.Runs[i].Tasks
		if at := slices.IndexFunc(tasks, func(t RunTask) bool { return t.Slot == k.Slot }); at >= 0 && r.Runs[i].Life == k.Life {
			return &tasks[at].Ended
		}
	}
	return nil
}

// EarlierRuns lists the slots of j in its earlier runs: slot i of each or, if i is negative, all.
func (w *World) EarlierRuns(j *JobRecord, i int) (out []SlotKey) {
	r := w.index.runs[j.Spec.Name]
	if r == nil || r.Removed || j.Removed || int64(r.Stamp.Major) != j.Life() {
		return nil
	}
	for _, run := range r.Runs {
		for _, t := range run.Tasks {
			if i < 0 || t.Slot == i {
				out = append(out, t.Ended.Key)
			}
		}
	}
	return out
}

// runsBefore returns the earlier runs of next, which runs old again. They have to be written together with next.
func (e *Editor) runsBefore(next, old *JobRecord, now time.Time) *Runs {
	r := &Runs{Job: old.Spec.Name, Stamp: e.Writer.First(next.Stamp.Major)}
	if was := e.Index.runs[r.Job]; was != nil && !was.Removed && was.Stamp.Major == old.Stamp.Major {
		r.Runs = slices.Clone(was.Runs)
	}
	run := EarlierRun{Life: old.Life()}
	for k, a := range e.Index.slots[r.Job] {
		if k.Life != run.Life || !a.Accepted() || a.Unread {
			continue
		}
		ended := *a
		if !a.State.Final() {
			ended.State, ended.Reason, ended.FinishedAt = api.Stopped, "its job was started again", now
		}
		run.Tasks = append(run.Tasks, RunTask{k.Slot, a.Stamp, ended})
	}
	slices.SortFunc(run.Tasks, func(a, b RunTask) int { return a.Slot - b.Slot })
	if !old.Timer.Waits { // else that life was no run
		r.Runs = append(r.Runs, run)
	}
	r.Runs = r.Runs[max(0, len(r.Runs)-runsKept):]
	return r
}

// forgetRuns removes the records of jobs that this node would coordinate, and that were removed since.
func (c *Core) forgetRuns(w *World) {
	var gone []*Runs
	for name, r := range c.index.runs {
		j := c.index.jobs[name]
		if r.Removed || !c.index.canRead(name) || j == nil && !c.livesKnown(w) || j != nil && !j.Removed && j.Life() <= int64(r.Stamp.Major) {
			continue
		}
		if c.index.awaitsRuns(name, w.Now) {
			continue
		}
		if ranks := Ranks(name, Format, w.Nodes); len(ranks) > 0 && ranks[0] == c.cfg.ID {
			gone = append(gone, r)
		}
	}
	slices.SortFunc(gone, func(a, b *Runs) int { return cmp.Compare(a.Job, b.Job) })
	for _, r := range gone {
		c.put((&Runs{Job: r.Job, Stamp: c.writer.Next(r.Stamp), Removed: true}).record, w.Now)
	}
}
