package core

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// A job with a schedule is a batch job that its coordinator runs again whenever that is due. Each run is a new life
// of the job, see [Runs], and its number is the time for which it was scheduled. So two coordinators that do not see
// each other make the same run, and when they meet, its tasks are sorted out as those of any other job.
//
// A new life wins over each write to the one before it, also over one that a user made at the same moment or on the
// other side of a partition. So each run says which write of a user it follows, and a node that knows a later one
// repeats that on top of the run.

// Timer is what the record of a job with a schedule has beside its specification. Other jobs have the zero value.
type Timer struct {
	Waits   bool         `json:"waits,omitempty"`  // the first run has yet to come
	Set     time.Time    `json:"set,omitzero"`     // when the schedule was changed, if this life had begun by then
	Skipped time.Time    `json:"skipped,omitzero"` // the last run that was left out, since this one still went on
	Follows gossip.Stamp `json:"follows,omitzero"` // the last version that a user wrote, if a coordinator wrote this one
}

// BeginRun begins the run of a job that is due.
type BeginRun struct {
	Job  string
	ETag string // of the version that has run before
	Due  time.Time
	Skip bool // leave this one out, since the run before still goes on
}

func (a BeginRun) String() string {
	verb := "run"
	if a.Skip {
		verb = "skip"
	}
	return fmt.Sprintf("on schedule: %s %s of %s", verb, a.Job, a.Due.Format(time.RFC3339))
}

// dueRuns lists the runs that are due of jobs that this node coordinates. Of several that were missed, the last is made.
func (w *World) dueRuns() (out []Action) {
	for _, j := range w.Jobs {
		if !w.isDue(j) || w.Auctions[j.Spec.Name] {
			continue
		}
		goes, known := w.goesOn(j)
		if ranks := w.ranks(j); known && len(ranks) > 0 && ranks[0] == w.Self {
			out = append(out, BeginRun{j.Spec.Name, j.ETag, j.schedule.Last(j.due, w.Now), goes})
		}
	}
	return out
}

// isDue reports whether the next run of j should have begun.
func (w *World) isDue(j *JobRecord) bool {
	return !j.due.IsZero() && !j.Stopped && !w.Now.Before(j.due)
}

// goesOn reports whether a task of j has not ended, and whether that is known. A node that has just started may not have
// said yet that its task has ended meanwhile. Tasks that have failed, or that no node has taken, are left to the next run.
func (w *World) goesOn(j *JobRecord) (goes, known bool) {
	known = true
	for i := range w.Wanted(j) {
		switch k := j.Slot(i); w.Condition(j, k) {
		case Served:
			if !w.Node(w.Slots(k).Owner()).New {
				return true, true
			}
			known = false
		case Undecided:
			known = false
		}
	}
	return false, known
}

// setDue works out when the next run is due. That only depends on the record.
func (j *JobRecord) setDue() (err error) {
	if j.due = (time.Time{}); j.Spec.Schedule == "" || j.Removed {
		return nil
	}
	if j.schedule, err = ParseSchedule(j.Spec); err != nil {
		return err
	}
	since := time.UnixMilli(j.Life())
	for _, t := range []time.Time{j.Timer.Set, j.Timer.Skipped} {
		if t.After(since) {
			since = t
		}
	}
	j.due = j.schedule.Next(since)
	return nil
}

// Change implements Rewrite.
func (a BeginRun) Change() Change {
	ch := newChange("run", a.Job, api.WriteOptions{}, nil)
	ch.next = func(c *Core, ch Change, old *JobRecord, now time.Time) (next *JobRecord, err error) {
		if old == nil || old.Removed || old.ETag != a.ETag {
			return nil, nil // somebody has changed the job since
		}
		if a.Skip {
			next = c.nextOf(old, now)
			next.Timer.Skipped = a.Due
		} else if next, err = c.runAgain(ch, old, a.Due, now); err != nil {
			return nil, err
		}
		next.Timer.Follows = old.written()
		next.Stamp.Writer = autoWriter + next.Stamp.Writer
		return next, nil
	}
	return ch
}

// runAgain returns a new life of old that runs its tasks once more. At is the number of the run.
func (c *Core) runAgain(ch Change, old *JobRecord, at, now time.Time) (*JobRecord, error) {
	next, err := c.newLife(old.Spec, old, now)
	if err != nil {
		return nil, err
	}
	if old.Spec.Schedule != "" {
		next.Stamp.Major, next.Stamp.Minor = max(uint64(at.UnixMilli()), old.Stamp.Major+1), old.Version()+1
		next.Spec.Secrets = present(old.Spec.Secrets, c.index.secret)
		next.Previous, next.Timer = old.Previous, Timer{}
	}
	next.ran = c.runsBefore(next, old, now)
	return next, c.pinAgain(ch, next, old)
}

// keepsRun reports whether a job of that specification can get another one while it runs. What runs goes on as it is,
// and the next run is as the new one says.
func (j *JobRecord) keepsRun(spec *api.Job) bool {
	old := &j.Spec
	return old.Type == spec.Type && old.Replicas == spec.Replicas && old.Once() == spec.Once() &&
		(spec.Schedule != "" || old.Schedule != "" && !j.Timer.Waits)
}

// written returns the stamp of the last version that a user wrote: this one, or the one that it follows.
func (j *JobRecord) written() gossip.Stamp {
	if j.Timer.Follows != (gossip.Stamp{}) {
		return j.Timer.Follows
	}
	return j.Stamp
}

// overrules reports whether j is a run that was made without knowing of old, a later write of a user.
func (j *JobRecord) overrules(old *JobRecord) bool {
	return old != nil && j.Timer.Follows != (gossip.Stamp{}) && old.written().Compare(j.Timer.Follows) > 0
}

// repeatWrites repeats the writes of users that runs have overruled.
func (c *Core) repeatWrites(now time.Time) {
	for _, name := range slices.Sorted(maps.Keys(c.index.overruled)) {
		lost, run := c.index.overruled[name], c.index.jobs[name]
		delete(own(c.owned, &c.index.overruled), name)
		if run == nil || !run.overrules(lost) {
			continue // another node was faster, or the user has written again
		}
		next := *lost
		next.Stamp = gossip.Stamp{Major: run.Stamp.Major, Mid: lost.Stamp.Mid, Minor: max(run.Version(), lost.Version()) + 1, Writer: autoWriter + c.writer()}
		next.Timer.Follows = lost.written()
		if !lost.Removed && !run.keepsRun(&lost.Spec) {
			next.Stamp.Major++ // it is another job, which must not take over the tasks of the run
		} else if next.Timer.Waits = lost.Timer.Waits && run.Timer.Waits; run.Taker != nil {
			next.Taker = run.Taker // it may have awarded tasks of the run
		}
		next.rehash(run)
		c.put(next.Record, now)
	}
}

// showRuns adds to the status of a job with a schedule what is known of its next run.
func (w *World) showRuns(j *JobRecord, s *api.Status) {
	if j.Removed || j.Stopped || j.due.IsZero() {
		return
	}
	s.NextRun, s.SkippedRun = TimeOrNil(j.due), TimeOrNil(j.Timer.Skipped)
	if w.isDue(j) && j.Taker != nil && !w.Node(j.Taker.Node).takes(j) {
		s.Reason = because(runsTakerAway, w.NameOf(j.Taker.Node)).String()
	}
}
