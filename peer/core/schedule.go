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

// A job with a schedule is a batch job that its coordinator runs again whenever that is due. Each run is a new incarnation of the job,
// see [record.Runs], whose number is the time for which it was scheduled. So two coordinators that do not see each other make the same
// run, and when they meet, its tasks are sorted out as those of any other job.
//
// A new incarnation wins over each write to the one before it, also over one that a user made at the same moment or on the other side of
// a partition. So each run says which write of a user it follows, and a node that knows a later one repeats that on top of the run.
//
// A clock that is ahead makes an incarnation with a number in the future, and the next ones cannot go back. They count on by one, and
// [record.Timer.Last] says when they ran. A node begins no runs while a majority finds its clock wrong: the next rank does.

// Each rank leaves a run that is due to the ranks before it for stepInAfter. The ranks from stepInRanks on wait equally long.
const (
	stepInAfter = 10 * time.Second
	stepInRanks = 4
)

// A runTimer begins the runs of scheduled jobs. It owns the wait after which this node steps in for a higher rank.
type runTimer struct {
	*basis
	table *Table
	phase *Phase
	clock *Clock

	due map[record.SlotKey]dueRun // by the first slot of a job
}

// dueRun says since when this node has seen that a scheduled run is due, and for which version of the job.
type dueRun struct {
	etag  string
	since time.Time
}

// dueRuns returns the actions that begin or skip the scheduled runs which are due and up to this node, or that reset their timers. Of
// several missed runs, only the last is made.
func (r *runTimer) dueRuns(w *world.World) (out []action.Action) {
	for _, j := range w.Jobs {
		if !w.IsDue(j) || w.Auctions[j.Spec.Name] || !w.Clock.Usable() {
			continue
		}

		stillRuns, known := w.StillRuns(j)
		if !known || !r.beginsRuns(w, j) {
			continue
		}

		if record.InFuture(j.LastRun(), w.Now) {
			out = append(out, action.ResetTimer{Job: j.Spec.Name, ETag: j.ETag, From: w.Now.UTC()})
		} else if due := j.Schedule.Last(j.Due, w.Now); j.HasRun(due, w.Now) {
			out = append(out, action.ResetTimer{Job: j.Spec.Name, ETag: j.ETag, From: due})
		} else {
			out = append(out, action.BeginRun{Job: j.Spec.Name, ETag: j.ETag, Due: due, Skip: stillRuns})
		}
	}
	return out
}

// beginsRuns reports whether it is up to this node to begin the due run of the scheduled job j. The coordinator does so at once. It may
// have a wrong clock, so the next ranks step in after a while. They need a majority for their own clocks, or two nodes would undo each
// other's timers.
func (r *runTimer) beginsRuns(w *world.World, j *record.Job) bool {
	rank := w.JobDuty(j).Turn()
	if rank <= 0 || w.Clock != world.ClockRight {
		return rank == 0
	}

	first := j.Slot(0)
	if r.due[first].etag != j.ETag || r.due[first].since.Before(r.phase.actsSince) {
		r.due[first] = dueRun{j.ETag, w.Now}
	}
	return w.Now.Sub(r.due[first].since) >= time.Duration(min(rank, stepInRanks))*stepInAfter+r.clock.Offset()
}

// repeatWrites reapplies each user's change to a scheduled job that was overwritten by a run that started concurrently.
func (r *runTimer) repeatWrites(now time.Time) {
	for _, name := range slices.Sorted(maps.Keys(r.index.Overruled)) {
		lost, run := r.index.Overruled[name], r.index.Jobs[name]
		delete(index.Own(r.index.Owned, &r.index.Overruled), name)
		if run == nil || !run.Overrules(lost) {
			continue // another node was faster, or the user has written again
		}

		next := *lost
		next.Stamp = gossip.Stamp{
			Major: run.Stamp.Major, Mid: lost.Stamp.Mid, Minor: max(run.Version(), lost.Version()) + 1,
			Writer: record.AutoWriter + string(r.writer),
		}
		next.Timer.Follows = lost.UserStamp()
		next.Timer.Last = run.Timer.Last
		if !run.Timer.Last.IsZero() && lost.Timer.Set.After(run.Timer.Last) {
			next.Timer.Last = lost.Timer.Set
		}

		if !lost.Removed && !run.KeepsRun(&lost.Spec) {
			next.Stamp.Major++ // it is another job, which must not take over the tasks of the run
		} else {
			next.Timer.Waits = lost.Timer.Waits && run.Timer.Waits
			if run.Awarder != nil {
				next.Awarder = run.Awarder // it may have awarded tasks of the run
			}
		}

		next.Rehash(run)
		r.table.put(next.Record, now)
	}
}
