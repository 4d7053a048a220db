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

// A scheduled job is a batch job that its coordinator reruns whenever it is due. Each run is a new incarnation of the job (see
// [record.Runs]), numbered by its scheduled time. Two partitioned coordinators therefore create the same run, and its duplicate tasks
// are resolved like those of any other job when the partition heals.
//
// A new incarnation overrides every write to the previous one, including a user's write made concurrently or across a partition. Each
// run therefore records the user write that it is based on, and a node that knows of a later write reapplies it on top of the run.
//
// A clock that is ahead creates an incarnation numbered in the future. Later incarnations cannot go back, so they count up by one, and
// [record.Timer.Last] holds their real time. A node starts no runs while a majority disagrees with its clock; the next-ranked node does
// so instead.

// Before starting a due run, a node waits stepInAfter for each node that ranks above it, counting at most stepInRanks nodes.
const (
	stepInAfter = 10 * time.Second
	stepInRanks = 4
)

// runTimer starts the runs of scheduled jobs. It tracks how long each run has been due, so that this node can step in for higher-ranked
// nodes.
type runTimer struct {
	*basis
	table *Table
	phase *Phase
	clock *Clock

	due map[record.SlotKey]dueRun // by the first slot of a job
}

// dueRun records when this node first saw that a scheduled run was due, and for which version of the job.
type dueRun struct {
	etag  string
	since time.Time
}

// dueRuns returns the actions for the scheduled jobs that are due and that this node is responsible for. A run is started, or skipped
// if the previous run is still active. If several runs were missed, only the latest is started.
func (r *runTimer) dueRuns(w *world.World) (out []action.Action) {
	for _, j := range w.Jobs {
		if !w.IsDue(j) || w.Auctions[j.Spec.Name] || !w.Clock.Usable() {
			continue
		}

		stillRuns, known := w.StillRuns(j)
		if !known || !r.beginsRuns(w, j) {
			continue
		}

		// A wrong clock can date the last run in the future, or make a past run due again. Only reset the timer in those cases.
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

// beginsRuns reports whether this node should start a scheduled job's due run. The coordinator does so immediately. Its clock may be
// wrong, so lower-ranked nodes step in after a delay. They do so only if a majority confirms their own clock; otherwise two nodes could
// keep resetting each other's timers.
func (r *runTimer) beginsRuns(w *world.World, j *record.Job) bool {
	rank := w.JobDuty(j).Turn()
	if rank <= 0 || w.Clock != world.ClockRight {
		return rank == 0
	}

	// Restart the delay if the job has changed or this node has stalled.
	first := j.Slot(0)
	if r.due[first].etag != j.ETag || r.due[first].since.Before(r.phase.actsSince) {
		r.due[first] = dueRun{j.ETag, w.Now}
	}
	return w.Now.Sub(r.due[first].since) >= time.Duration(min(rank, stepInRanks))*stepInAfter+r.clock.Offset()
}

// repeatWrites reapplies users' changes to scheduled jobs that were lost because a run started at the same time. A run is a new
// incarnation of the job, so it overrides concurrent writes to the previous incarnation.
func (r *runTimer) repeatWrites(now time.Time) {
	for _, name := range slices.Sorted(maps.Keys(r.index.Overruled)) {
		lostWrite, run := r.index.Overruled[name], r.index.Jobs[name]
		delete(index.Own(r.index.Owned, &r.index.Overruled), name)
		if run == nil || !run.Overrules(lostWrite) {
			continue // another node was faster, or the user has written again
		}

		next := *lostWrite
		next.Stamp = gossip.Stamp{
			Major: run.Stamp.Major, Mid: lostWrite.Stamp.Mid, Minor: max(run.Version(), lostWrite.Version()) + 1,
			Writer: record.AutoWriter + string(r.writer),
		}
		next.Timer.Follows = lostWrite.UserStamp()
		next.Timer.Last = run.Timer.Last
		if !run.Timer.Last.IsZero() && lostWrite.Timer.Set.After(run.Timer.Last) {
			next.Timer.Last = lostWrite.Timer.Set
		}

		if !lostWrite.Removed && !run.KeepsRun(&lostWrite.Spec) {
			next.Stamp.Major++ // the changed job needs a new incarnation, so that it does not inherit the run's tasks
		} else {
			next.Timer.Waits = lostWrite.Timer.Waits && run.Timer.Waits
			if run.Awarder != nil {
				next.Awarder = run.Awarder // the awarder may already have assigned tasks of the run
			}
		}

		next.Rehash(run)
		r.table.put(next.Record, now)
	}
}
