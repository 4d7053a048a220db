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
	f := &follower{job: j, old: old, begun: j.Now(), stable: j.Stable}
	j.failures = failures{}
	err := j.Poll(ctx, f.poll)
	f.status.Name = j.Name
	return f.status, f.outcome, err
}

// A follower decides, poll by poll, when the outcome of a change of a job is final.
type follower struct {
	roomDue time.Time // until when capacity that the command frees may still reach a pending task

	job    *Job
	old    map[string]bool // template hashes of the tasks that have to be replaced
	begun  time.Time
	stable time.Duration // how long all tasks must run

	status   Status    // of the last poll
	outcome  Outcome   // of status
	since    time.Time // when outcome was first seen; for Reached, with these attempts
	attempts string    // of the tasks, when the outcome was last Reached
	running  time.Time // since when all tasks run, healthy or not; zero if they do not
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
		f.stable = max(j.Stable, j.AfterFailure)
	}
	f.noteRunning(s.Outcome() == Reached) // before s requires health
	s.Healthy, s.Ended = j.Healthy, j.Ended
	s.failsIfUnhealthy = j.Healthy && j.FailsIfUnhealthy
	s.failsIfUnproven = j.FailsIfUnproven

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

// noteRunning notes whether all tasks run, and calls Job.Runs once they have for long enough.
func (f *follower) noteRunning(all bool) {
	if !all {
		f.running = time.Time{}
		return
	}
	if f.running.IsZero() {
		f.running = f.job.Now()
	}
	if f.job.Runs != nil && f.hasPassed(f.stable, f.running) {
		f.job.Runs()
		f.job.Runs = nil
	}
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
		if err := f.tried.countNodes(ctx, j.Service, s.Job); err != nil {
			return false, err
		}
		return twice && (f.tried.over(s) || f.hasPassed(retryWait, f.since)), nil
	case Blocked:
		return false, nil
	case Reached:
		if attempts := s.attempts(); attempts != f.attempts {
			f.since, f.attempts = j.Now(), attempts
		}
		return s.completes() || f.hasPassed(max(f.stable, j.Monitor), f.since), nil
	}
	if f.quiet.lasts(j.Now(), s.open()) {
		f.outcome = Silent
	}
	return f.outcome == Silent, nil
}

func (f *follower) hasPassed(d time.Duration, since time.Time) bool {
	return f.job.Now().Sub(since) >= d
}
