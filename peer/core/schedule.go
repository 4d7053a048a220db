package core

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A job with a schedule is a batch job that its coordinator runs again whenever that is due. Each run is a new life
// of the job, see [record.Runs], and its number is the time for which it was scheduled. So two coordinators that do not see
// each other make the same run, and when they meet, its tasks are sorted out as those of any other job.
//
// A new life wins over each write to the one before it, also over one that a user made at the same moment or on the
// other side of a partition. So each run says which write of a user it follows, and a node that knows a later one
// repeats that on top of the run.
//
// A clock that is ahead makes a life with a number in the future, and the next lives cannot go back. They count on by one,
// and [record.Timer.Last] says when they ran. A node begins no runs while a majority finds its clock wrong: the next rank does.

// standInAfter is how long each rank leaves a run that is due to the ranks before it. The ranks from standInRanks on wait equally long.
const (
	standInAfter = 10 * time.Second
	standInRanks = 4
)

// dueFor says since when a node has seen that one version of a job is due.
type dueFor struct {
	etag  string
	since time.Time
}

// dueRuns lists what this node has to do about schedules. Of several runs that were missed, the last is made.
func (c *Core) dueRuns(w *world.World) (out []action.Action) {
	for _, j := range w.Jobs {
		if !w.IsDue(j) || w.Auctions[j.Spec.Name] || !w.Clock.Usable() {
			continue
		}
		goes, known := w.StillRuns(j)
		if !known || !c.beginsRuns(w, j) {
			continue
		}
		if record.InFuture(j.LastRun(), w.Now) {
			out = append(out, action.ResetTimer{Job: j.Spec.Name, ETag: j.ETag, From: w.Now.UTC()})
		} else if due := j.Schedule.Last(j.Due, w.Now); j.HasRun(due, w.Now) {
			out = append(out, action.ResetTimer{Job: j.Spec.Name, ETag: j.ETag, From: due})
		} else {
			out = append(out, action.BeginRun{Job: j.Spec.Name, ETag: j.ETag, Due: due, Skip: goes})
		}
	}
	return out
}

// beginsRuns reports whether it is up to this node to act on j, which is due. The coordinator does so at once. It may have a wrong
// clock, so the next ranks follow after a while. They need a majority for their own clocks, or two nodes would undo each other's timers.
func (c *Core) beginsRuns(w *world.World, j *record.Job) bool {
	rank := slices.Index(w.Ranks(j), w.Self)
	if rank <= 0 || w.Clock != world.ClockRight {
		return rank == 0
	}
	m := c.stateOf(j.Slot(0))
	if m.due.etag != j.ETag || m.due.since.Before(c.actsSince) {
		m.due = dueFor{j.ETag, w.Now}
	}
	return w.Now.Sub(m.due.since) >= time.Duration(min(rank, standInRanks))*standInAfter+c.ClockOff()
}

// settleTimer completes the timer of a version that is about to be written. If a user writes it, a last run in the future stops
// counting at once, unless only another node may begin runs: that one may not know Timer.Last.
func (e *Editor) settleTimer(j *record.Job, now time.Time) error {
	if err := j.SetDue(e.Zones); err != nil || j.Due.IsZero() {
		return err
	}
	byUser := j.Timer.Follows == (gossip.Stamp{})
	if byUser && record.InFuture(j.LastRun(), now) && e.mayCreate() == nil && (j.Awarder == nil || j.Awarder.Node == e.Self) {
		j.Timer.Last = now.UTC()
		j.Due = j.Schedule.Next(now)
	}
	without := *j
	if without.Timer.Last = (time.Time{}); j.Schedule.Next(without.LastRun()).Equal(j.Due) && !record.InFuture(without.LastRun(), now) {
		j.Timer = without.Timer
	}
	return nil
}

// beginRun returns the change that begins or skips a scheduled run.
func beginRun(a action.BeginRun) Change {
	return onSchedule(a.Job, a.ETag, a.Due, func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error) {
		if !a.Skip {
			return e.runAgain(ch, old, a.Due, now)
		}
		next := e.nextOf(old, now)
		next.Timer.Skipped = a.Due
		return next, nil
	})
}

// resetTimer returns the change that sets the time that the next scheduled run follows.
func resetTimer(a action.ResetTimer) Change {
	return onSchedule(a.Job, a.ETag, a.From, func(e *Editor, _ Change, old *record.Job, now time.Time) (*record.Job, error) {
		next := e.nextOf(old, now)
		if record.InFuture(next.Timer.Skipped, now) {
			next.Timer.Skipped = time.Time{}
		}
		return next, nil
	})
}

// onSchedule returns a change that a node makes to the version of a job with that ETag. The next run follows the time last.
func onSchedule(job, etag string, last time.Time, edit func(*Editor, Change, *record.Job, time.Time) (*record.Job, error)) Change {
	ch := newChange("run", job, api.WriteOptions{}, nil)
	ch.next = func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error) {
		if old == nil || old.Removed || old.ETag != etag {
			return nil, nil // somebody has changed the job since
		}
		next, err := edit(e, ch, old, now)
		if err != nil {
			return nil, err
		}
		next.Timer.Last, next.Timer.Follows = last, old.UserStamp()
		next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
		return next, nil
	}
	return ch
}

// runAgain returns a new life of old that runs its tasks once more. At is the number of the run, unless old has a higher one.
func (e *Editor) runAgain(ch Change, old *record.Job, at, now time.Time) (*record.Job, error) {
	next := e.lifeAfter(old.Spec, old, now)
	if old.Lifecycle().Scheduled {
		next.Stamp.Major, next.Stamp.Minor = max(uint64(at.UnixMilli()), old.Stamp.Major+1), old.Version()+1
		next.Spec.Secrets = record.CurrentSecrets(old.Spec.Secrets, e.Index.Secret)
		next.Previous, next.Timer = old.Previous, record.Timer{}
	}
	next.EarlierRuns = e.runsBefore(next, old, now)
	return next, e.pinAgain(ch, next, old)
}

// repeatWrites repeats the writes of users that runs have overruled.
func (c *Core) repeatWrites(now time.Time) {
	for _, name := range slices.Sorted(maps.Keys(c.index.Overruled)) {
		lost, run := c.index.Overruled[name], c.index.Jobs[name]
		delete(index.Own(c.index.Owned, &c.index.Overruled), name)
		if run == nil || !run.Overrules(lost) {
			continue // another node was faster, or the user has written again
		}
		next := *lost
		next.Stamp = gossip.Stamp{Major: run.Stamp.Major, Mid: lost.Stamp.Mid, Minor: max(run.Version(), lost.Version()) + 1, Writer: record.AutoWriter + string(c.writer)}
		next.Timer.Follows = lost.UserStamp()
		if next.Timer.Last = run.Timer.Last; !run.Timer.Last.IsZero() && lost.Timer.Set.After(run.Timer.Last) {
			next.Timer.Last = lost.Timer.Set
		}
		if !lost.Removed && !run.KeepsRun(&lost.Spec) {
			next.Stamp.Major++ // it is another job, which must not take over the tasks of the run
		} else if next.Timer.Waits = lost.Timer.Waits && run.Timer.Waits; run.Awarder != nil {
			next.Awarder = run.Awarder // it may have awarded tasks of the run
		}
		next.Rehash(run)
		c.put(next.Record, now)
	}
}
