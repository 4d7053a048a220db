package core

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// runsKept is how many earlier runs of a job are remembered.
const runsKept = record.ExitedKept

// runsLate is how long after the write of a job a node waits for the record of its earlier runs. It allows for clocks that differ.
const runsLate = 2 * record.ClockLimit

// applyRuns takes in the record of the earlier runs of a job.
func (x *index) applyRuns(rec gossip.Record) (news bool, err error) {
	r := &record.Runs{Job: strings.TrimPrefix(rec.Key, record.RunsPrefix), Stamp: rec.Stamp, Removed: rec.Removed}
	if old := x.runs[r.Job]; old != nil && old.Stamp.Compare(r.Stamp) >= 0 {
		return false, nil
	}
	if err := wire.Unmarshal(rec.Value, r); err != nil {
		return false, fmt.Errorf("decode %s: %w", rec.Key, err)
	}
	for i := range r.Runs {
		for n := range r.Runs[i].Tasks {
			t := &r.Runs[i].Tasks[n]
			t.Ended.Key, t.Ended.Stamp = record.SlotKey{Job: r.Job, Incarnation: r.Runs[i].Incarnation, Slot: t.Slot}, t.Stamp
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
	return (r == nil || int64(r.Stamp.Major) < j.Incarnation()) && now.Sub(j.UpdatedAt).Abs() < runsLate
}

// isRun reports whether that life of a job was an earlier run of it, or may still turn out to be one.
func (x *index) isRun(job string, life int64, now time.Time) bool {
	if x.awaitsRuns(job, now) {
		return true
	}
	r := x.runs[job]
	return r != nil && !r.Removed && (life == int64(r.Stamp.Major) || slices.ContainsFunc(r.Runs, func(run record.EarlierRun) bool { return run.Incarnation == life }))
}

// ofRun returns how slot k ended in an earlier run, or nil.
func (x *index) ofRun(k record.SlotKey) *record.Assignment {
	r := x.runs[k.Job]
	if r == nil || r.Removed {
		return nil
	}
	for i := range r.Runs {
		tasks := r.Runs[i].Tasks
		if at := slices.IndexFunc(tasks, func(t record.RunTask) bool { return t.Slot == k.Slot }); at >= 0 && r.Runs[i].Incarnation == k.Incarnation {
			return &tasks[at].Ended
		}
	}
	return nil
}

// EarlierRuns lists the slots of j in its earlier runs: slot i of each or, if i is negative, all.
func (w *World) EarlierRuns(j *record.Job, i int) (out []record.SlotKey) {
	r := w.index.runs[j.Spec.Name]
	if r == nil || r.Removed || j.Removed || int64(r.Stamp.Major) != j.Incarnation() {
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
func (e *Editor) runsBefore(next, old *record.Job, now time.Time) *record.Runs {
	r := &record.Runs{Job: old.Spec.Name, Stamp: e.Writer.First(next.Stamp.Major)}
	if was := e.Index.runs[r.Job]; was != nil && !was.Removed && was.Stamp.Major == old.Stamp.Major {
		r.Runs = slices.Clone(was.Runs)
	}
	run := record.EarlierRun{Incarnation: old.Incarnation()}
	for k, a := range e.Index.slots[r.Job] {
		if k.Incarnation != run.Incarnation || !a.Accepted() || a.Unreadable {
			continue
		}
		ended := *a
		if !a.State.Final() {
			ended.State, ended.Reason, ended.FinishedAt = api.Stopped, "its job was started again", now
		}
		run.Tasks = append(run.Tasks, record.RunTask{Slot: k.Slot, Stamp: a.Stamp, Ended: ended})
	}
	slices.SortFunc(run.Tasks, func(a, b record.RunTask) int { return a.Slot - b.Slot })
	if !old.Timer.Waits { // else that life was no run
		r.Runs = append(r.Runs, run)
	}
	r.Runs = r.Runs[max(0, len(r.Runs)-runsKept):]
	return r
}

// forgetRuns removes the records of jobs that this node would coordinate, and that were removed since.
func (c *Core) forgetRuns(w *World) {
	var gone []*record.Runs
	for name, r := range c.index.runs {
		j := c.index.jobs[name]
		if r.Removed || !c.index.canRead(name) || j == nil && !c.livesKnown(w) || j != nil && !j.Removed && j.Incarnation() <= int64(r.Stamp.Major) {
			continue
		}
		if c.index.awaitsRuns(name, w.Now) {
			continue
		}
		if ranks := Ranks(name, record.Format, w.Nodes); len(ranks) > 0 && ranks[0] == c.cfg.ID {
			gone = append(gone, r)
		}
	}
	slices.SortFunc(gone, func(a, b *record.Runs) int { return cmp.Compare(a.Job, b.Job) })
	for _, r := range gone {
		c.put((&record.Runs{Job: r.Job, Stamp: c.writer.Next(r.Stamp), Removed: true}).Record, w.Now)
	}
}
