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

// A scheduled job is a batch job that its coordinator reruns whenever it is due. Each run is a new incarnation of the job
// (see [record.Runs]), numbered by its scheduled time. The two sides of an even split therefore create the same run, and
// its duplicate tasks are resolved like those of any other job when the partition heals. A minority begins no runs.
//
// A new incarnation overrides every write to the previous one, including a user's write made concurrently or across a
// partition. Each run therefore records the user write that it is based on, and a node that knows of a later write
// reapplies it on top of the run.
//
// A clock that is ahead creates an incarnation numbered in the future. Later incarnations cannot go back, so they count
// up by one, and [record.Timer.LastRunOverride] holds their real time. A node starts no runs while a majority disagrees with its
// clock; the next-ranked node does so instead.

// Before starting a due run, a node waits stepInAfter for each node that ranks above it, counting at most stepInRanks
// nodes.
const (
	stepInAfter = 10 * time.Second
	stepInRanks = 4
)

// runTimer starts the runs of scheduled jobs. It tracks how long each run has been due, so that this node can step in for
// higher-ranked nodes.
type runTimer struct {
	*basis
	table     *Table
	phase     *Phase
	clock     *Clock
	freshness *Freshness

	due map[record.SlotKey]dueRun // by the first slot of a job
}

// dueRun records when this node first saw that a scheduled run was due, and for which version of the job.
type dueRun struct {
	etag  string
	since time.Time
}

// dueRuns returns the actions for the scheduled jobs that are due and that this node is responsible for.
func (r *runTimer) dueRuns(w *world.World) []action.Action {
	if !w.Clock.Usable() {
		return nil
	}

	var actions []action.Action
	for _, job := range w.Jobs { // a job that is due is never steady
		if !w.IsDue(job) {
			continue
		}
		if w.AuctionInProgress[job.Spec.Name] {
			continue // wait for the job's auction to end
		}

		stillRunning, known := w.StillRuns(job)
		if !known || !r.shouldStartRun(w, job) {
			continue
		}

		// Gossip takes seconds to notice a partition, so only answers since the run became due show that there is none.
		next := actionForDueJob(job, stillRunning, w.Now)
		if run, begins := next.(action.BeginRun); begins {
			if minority := w.FindMinorityForRun(job, run.Due); minority != nil {
				r.freshness.askForAnswers(minority.Since)
				continue
			}
		}
		actions = append(actions, next)
	}
	return actions
}

// actionForDueJob returns the action that starts a job's due run, or skips it if the previous run is still active.
// If several runs were missed, only the latest is started.
func actionForDueJob(job *record.Job, stillRunning bool, now time.Time) action.Action {
	if record.InFuture(job.LastRun(), now) {
		// A wrong clock has dated the last run in the future.
		return action.ResetTimer{Job: job.Spec.Name, ETag: job.ETag, From: now.UTC()}
	}

	due := job.Schedule.Last(job.NextRunAt, now)
	if job.HasRun(due, now) {
		// A wrong clock has made a past run due again.
		return action.ResetTimer{Job: job.Spec.Name, ETag: job.ETag, From: due}
	}
	return action.BeginRun{Job: job.Spec.Name, ETag: job.ETag, Due: due, Skip: stillRunning}
}

// shouldStartRun reports whether this node should start a scheduled job that is due. The job's coordinator does so
// immediately. In case the coordinator's clock is wrong, the nodes next in line do so after a delay.
func (r *runTimer) shouldStartRun(w *world.World, job *record.Job) bool {
	rank := w.JobDuty(job).Turn()
	if rank == 0 {
		return true // this node is the coordinator
	}
	if rank < 0 {
		return false // this node is not ranked for the job, or its view is stale
	}

	// Step in only with a confirmed clock. Otherwise two nodes could keep resetting each other's timers.
	if w.Clock != world.ClockRight {
		return false
	}

	waited := w.Now.Sub(r.dueSince(job, w.Now))
	delay := time.Duration(min(rank, stepInRanks)) * stepInAfter
	return waited >= delay+r.clock.Offset()
}

// dueSince returns when this node first saw that the job was due. The timer restarts if the job has changed or this node
// has stalled.
func (r *runTimer) dueSince(job *record.Job, now time.Time) time.Time {
	key := job.Slot(0)
	timer := r.due[key]
	if timer.etag != job.ETag || timer.since.Before(r.phase.activeSince) {
		r.due[key] = dueRun{etag: job.ETag, since: now}
		return now
	}
	return timer.since
}

// reapplyLostWrites restores users' changes that a new incarnation has overwritten: a scheduled run that began at the same time, or a job
// that a minority has recreated.
func (r *runTimer) reapplyLostWrites(now time.Time) {
	for _, name := range slices.Sorted(maps.Keys(r.index.OverwrittenUserWrites)) {
		overruled := index.Writable(r.index.Owned, &r.index.OverwrittenUserWrites) // the map is copy-on-write
		lostWrite := overruled[name]
		delete(overruled, name)

		// Another node may have been faster, or the user may have written again.
		winner := r.index.Job(name)
		switch {
		case winner == nil:
		case winner.MissedUserWrite(lostWrite):
			r.table.put(r.rebaseWrite(lostWrite, winner).Record, now)
		case lostWrite.Outranks(winner):
			r.table.put(r.writer.ReinstateJob(lostWrite, winner).Record, now)
		}
	}
}

// rebaseWrite merges two concurrent versions of a scheduled job. lostWrite is a user's change, and run is the version
// that overwrote it when a scheduled run began. The result has the user's change and supersedes both.
func (r *runTimer) rebaseWrite(lostWrite, run *record.Job) *record.Job {
	next := *lostWrite
	next.Stamp = gossip.Stamp{
		Major:  run.Stamp.Major,
		Mid:    max(lostWrite.Stamp.Mid, run.Stamp.Mid),
		Minor:  max(run.Version(), lostWrite.Version()) + 1,
		Writer: record.AutoWriter + string(r.writer),
	}
	next.Timer.BasedOn = lostWrite.UserStamp()

	// If the run has a recorded time, use the later of that time and the time when the user set the schedule.
	next.Timer.LastRunOverride = run.Timer.LastRunOverride
	if !run.Timer.LastRunOverride.IsZero() && lostWrite.Timer.ChangedAt.After(run.Timer.LastRunOverride) {
		next.Timer.LastRunOverride = lostWrite.Timer.ChangedAt
	}

	keepsIncarnation := lostWrite.Removed || run.KeepsRun(&lostWrite.Spec)
	if keepsIncarnation {
		next.Timer.AwaitsFirstRun = lostWrite.Timer.AwaitsFirstRun && run.Timer.AwaitsFirstRun
		if run.Awarder != nil {
			next.Awarder = run.Awarder // the awarder may already have assigned tasks of the run
		}
	} else {
		next.Stamp.Major++ // a new incarnation, so that the changed job does not inherit the run's tasks
	}

	next.Rehash(run)
	return &next
}
