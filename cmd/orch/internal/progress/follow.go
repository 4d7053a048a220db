package progress

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// follow polls the job until its outcome is final, and returns the last status with that outcome.
func (j *Job) follow(ctx context.Context, old map[string]bool) (Status, Outcome, error) {
	f := &follower{job: j, old: old, begun: j.Now()}
	j.failures = failures{}
	err := j.watch(ctx, f.poll)
	f.status.Name = j.Name
	return f.status, f.outcome, err
}

// A follower decides, poll by poll, when the outcome of a change of a job is final.
type follower struct {
	roomDue time.Time // until when capacity that the command frees may still reach a pending task

	job       *Job
	old       map[string]bool // template hashes of the tasks that have to be replaced
	begun     time.Time
	hasFailed bool // a task has failed during the wait, or shortly before it

	status   Status    // of the last poll
	outcome  Outcome   // of status
	since    time.Time // when outcome was first seen
	running  streak    // all tasks run, healthy or not
	well     streak    // they are also as healthy as the wait requires
	awaiting time.Time // since when some task awaits room; zero if none does
	tried    retries
	quiet    silence
	refusal  refusal
	room     roomWatch

	staleMove bool // a move of anonymous volumes had already failed at the first poll
}

// poll reads and shows the status of the job, and reports whether its outcome is final.
func (f *follower) poll(ctx context.Context) (bool, error) {
	j := f.job
	s, err := StatusOf(ctx, j.Service, j.Name)
	if err != nil {
		return false, err
	}
	s.Old, s.retried = f.old, j.Retried
	s.roomIsLate = f.noteAwaiting(s)
	s.makesRoom, err = f.room.isActive(ctx, j, s)
	if err != nil {
		return false, err
	}
	if !f.hasPassed(staleWait, f.begun) {
		s.failedBefore = j.failedBefore
	}
	if j.Retried || slices.ContainsFunc(s.Tasks, failedLately) {
		f.hasFailed = true
	}

	f.running.note(j, s) // before s requires health
	if j.Runs != nil && s.Outcome() == Reached && (f.trusts(s) || f.hasLasted(f.running, 0)) {
		j.Runs()
		j.Runs = nil
	}

	s.Healthy, s.Ended = j.Healthy, j.Ended
	s.failsIfUnhealthy = j.Healthy && j.FailsIfUnhealthy
	s.failsIfUnproven = j.FailsIfUnproven
	if s.failsIfUnhealthy {
		s.markMissingChecks(j.Now())
	}
	f.well.note(j, s)

	if isFirst := f.status.Name == ""; isFirst {
		f.staleMove = slices.ContainsFunc(s.Tasks, failedToMoveVolumes)
	}

	last := f.outcome
	f.status, f.outcome = s, s.Outcome()
	watched := cmp.Or(j.written, j.Before) // a change that has written nothing may find an update under way
	if back := s.Job.RolledBack; back != nil && watched != 0 && back.From >= watched {
		f.outcome = RolledBack
	} else if f.isReverted(watched) {
		f.outcome = Reverted
	}
	j.update(ctx, s)
	j.failures.note(s)
	f.tried.note(s)
	if f.outcome != last {
		f.since = j.Now()
	}
	return f.decide(ctx, f.outcome == last)
}

// isReverted reports whether a generation after the watched one has restored an old template, whose tasks will then never be replaced.
func (f *follower) isReverted(watched uint64) bool {
	job := f.status.Job
	if job.Type == api.BatchJob || job.Generation <= watched || job.Template == f.job.template {
		return false
	}
	return f.old[job.Template]
}

// roomWait is how long a wait goes on while a node makes room for a job without a priority above 0. The batch tasks before it may run for
// days, and scripts rely on a command that ends when there is no room, whatever its timeout.
const roomWait = 30 * time.Second

// noteAwaiting notes whether tasks of s await room, and reports whether they have for too long.
func (f *follower) noteAwaiting(s Status) bool {
	if s.Job.Priority > 0 || !slices.ContainsFunc(s.Tasks, awaitsRoom) {
		f.awaiting = time.Time{}
		return false
	}
	return since(&f.awaiting, f.job.Now()) >= roomWait
}

// A streak is the time for which the same attempts of all tasks have been running well. That includes the time for which the nodes
// monitor them during an update.
type streak struct {
	attempts string
	since    time.Time
}

// note extends the streak with the status of a poll, or begins a new one.
func (k *streak) note(j *Job, s Status) {
	// A pending task that autoscaling has added may never run. Once a task is placed, the attempts change.
	isUnwell := func(t api.Task) bool { return t.State != api.Pending && t.State != api.Complete && !s.runsWell(t) }
	attempts := s.attempts()
	isFirst := k.since.IsZero()

	switch {
	case slices.ContainsFunc(s.Tasks, isUnwell):
		*k = streak{since: j.Now()}
	case isFirst && attempts == j.ranBefore && !slices.ContainsFunc(s.Tasks, failedLately):
		*k = streak{attempts, s.lastStart(j.Now())} // the command has left the tasks alone
	case isFirst || attempts != k.attempts:
		*k = streak{attempts, j.Now()}
	}
}

// trusts reports whether the health checks of the tasks in s make it unnecessary to watch them any longer.
func (f *follower) trusts(s Status) bool { return f.job.TrustsHealth && !f.hasFailed && s.isHealthy() }

// hasLasted reports whether a streak is long enough, and at least as long as monitor. If not, it schedules the next poll.
func (f *follower) hasLasted(k streak, monitor time.Duration) bool {
	j := f.job
	period := max(j.Stable, monitor)
	if f.hasFailed {
		period = max(period, j.AfterFailure)
	}

	remaining := period - j.Now().Sub(k.since)
	if remaining > 0 {
		j.pollWithin(remaining)
	}
	return remaining <= 0
}

// waitsForRoom reports whether to keep waiting although no node takes a task.
func (f *follower) waitsForRoom() bool {
	const nextAuction = 10 * time.Second
	if f.job.RoomMayFree != nil && f.job.RoomMayFree() {
		f.roomDue = f.job.Now().Add(nextAuction)
	}
	return f.job.WaitForRoom || f.job.Now().Before(f.roomDue)
}

// decide reports whether the outcome is final. Failed must be seen twice in a row, since a task looks like that for a
// moment between two attempts.
func (f *follower) decide(ctx context.Context, twice bool) (bool, error) {
	j, s := f.job, f.status
	j.isSettling = f.outcome == Failed || f.outcome == Blocked
	if s.hasProofDue(j.Now()) {
		j.pollWithin(pollEvery)
	}

	if !f.waitsForRoom() {
		refused, err := f.refusal.isFinal(ctx, j, s, f.outcome)
		if err != nil {
			return false, err
		}
		justRetried := j.Retried && !f.hasPassed(askWait, f.begun)
		awaitsNextTry := f.staleMove && !f.hasPassed(staleWait, f.begun)
		if refused && !justRetried && !awaitsNextTry {
			return true, nil
		}
	}

	switch f.outcome {
	case Stopped, RolledBack, Reverted:
		return true, nil
	case Failed:
		if s.hasAttemptsLeft() {
			return false, nil
		}
		if s.awaitsDataCheck() {
			f.since = j.Now()
			return false, nil
		}
		if err := f.tried.countNodes(ctx, j.Service, s.Job); err != nil {
			return false, err
		}
		return twice && (f.tried.over(s) || f.hasPassed(retryWait, f.since)), nil
	case Blocked:
		return false, nil
	case Reached:
		return f.hasSucceeded(ctx), nil
	}
	if f.quiet.lasts(j.Now(), s.open()) {
		f.outcome = Silent
	}
	return f.outcome == Silent, nil
}

// hasSucceeded reports whether tasks that are as the job specifies have been watched for long enough. It calls Job.Serves on the way.
func (f *follower) hasSucceeded(ctx context.Context) bool {
	j, s := f.job, f.status
	if j.Serves != nil && (f.trusts(s) || f.hasLasted(f.well, 0)) {
		j.Serves()
		j.Serves = nil
	}

	if s.completes() || f.hasLasted(f.well, j.Monitor) {
		return true
	}
	if f.trusts(s) && j.hasOpenPorts(ctx, s) {
		j.trusted = s.attempts()
		return true
	}
	return false
}

func (f *follower) hasPassed(d time.Duration, since time.Time) bool {
	return f.job.Now().Sub(since) >= d
}
