package core

import (
	"maps"
	"slices"
	"time"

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
