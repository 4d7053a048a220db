package change

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
)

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
