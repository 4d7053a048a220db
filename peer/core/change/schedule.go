package change

import (
	"path"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// normalizeSchedule normalizes a spec's cron schedule before it is stored. It rejects the time zone "localtime", which differs between
// nodes, unless the old spec already has it. The old spec is nil for a new job.
func normalizeSchedule(spec, old *api.Job) error {
	spec.Schedule = record.NormalizeSchedule(spec.Schedule)
	if strings.EqualFold(path.Base(spec.TimeZone), "localtime") && (old == nil || old.TimeZone != spec.TimeZone) {
		return &api.Error{Code: api.Invalid, Detail: "the job is not valid", Fields: []api.FieldError{
			{Pointer: "#/time_zone", Detail: "localtime can differ between nodes: use a time zone such as Europe/Berlin"},
		}}
	}
	return nil
}

// setNextRun computes when a scheduled job runs next, before a new version is written.
//
// If a wrong clock has dated the last run in the future, a user's write resets that time. The reset is skipped if another node is the
// job's awarder (the only node that may assign its tasks), because that node may be too old to support Timer.Last.
func (e *Editor) setNextRun(j *record.Job, now time.Time) error {
	if err := j.SetDue(e.Zones); err != nil || j.Due.IsZero() {
		return err
	}

	byUser := j.Timer.Follows == (gossip.Stamp{})
	mayAward := j.Awarder == nil || j.Awarder.Node == e.Self
	if byUser && record.InFuture(j.LastRun(), now) && e.mayCreate() == nil && mayAward {
		j.Timer.Last = now.UTC()
		j.Due = j.Schedule.Next(now)
	}

	// Omit Timer.Last if it makes no difference, because older nodes refuse to change a job that has the field.
	withoutLast := *j
	withoutLast.Timer.Last = time.Time{}
	if j.Schedule.Next(withoutLast.LastRun()).Equal(j.Due) && !record.InFuture(withoutLast.LastRun(), now) {
		j.Timer = withoutLast.Timer
	}
	return nil
}

// checkTimeLimitSupported returns an error if the write adds a time limit while some member does not support time limits. That node would
// ignore the job, even if it runs or assigns the job's tasks. The old version may be nil.
func (e *Editor) checkTimeLimitSupported(old, next *record.Job, now time.Time) error {
	had := old != nil && !old.Removed && old.Spec.TimeLimit != 0
	if had || next.Spec.TimeLimit == 0 {
		return nil
	}
	return e.requireFormat(api.FormatFive, next, "a time limit", now)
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

// resetTimer returns the change that sets the time from which a job's next scheduled run is computed.
func resetTimer(a action.ResetTimer) Change {
	return onSchedule(a.Job, a.ETag, a.From, func(e *Editor, _ Change, old *record.Job, now time.Time) (*record.Job, error) {
		next := e.nextOf(old, now)
		if record.InFuture(next.Timer.Skipped, now) {
			next.Timer.Skipped = time.Time{}
		}
		return next, nil
	})
}

// onSchedule wraps the edit callback in an automatic change to a scheduled job. The change does nothing if the job's ETag no longer
// matches. Afterwards, the next run is the first scheduled time after lastRun.
func onSchedule(job, etag string, lastRun time.Time, edit func(*Editor, Change, *record.Job, time.Time) (*record.Job, error)) Change {
	ch := newChange("run", job, api.WriteOptions{}, nil)
	ch.next = func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error) {
		if old == nil || old.Removed || old.ETag != etag {
			return nil, nil // somebody has changed the job since
		}

		next, err := edit(e, ch, old, now)
		if err != nil {
			return nil, err
		}

		next.Timer.Last, next.Timer.Follows = lastRun, old.UserStamp()
		next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
		return next, nil
	}
	return ch
}

// runAgain returns a new incarnation of a batch job, which runs all its tasks again. For a scheduled job, the incarnation number is the
// due time, raised if necessary to exceed the old number.
func (e *Editor) runAgain(ch Change, old *record.Job, dueTime, now time.Time) (*record.Job, error) {
	next := e.incarnationAfter(old.Spec, old, now)
	if old.Lifecycle().Scheduled {
		next.Stamp.Major = record.NextIncarnation(dueTime.UnixMilli(), old)
		next.Stamp.Minor = old.Version() + 1
		next.Spec.Secrets = e.Index.CurrentSecrets(&old.Spec)
		next.Previous, next.Timer = old.Previous, record.Timer{}
	}
	next.EarlierRuns = e.runsBefore(next, old, now)
	return next, e.resolveAgain(ch, next, old)
}

// runsKept is how many earlier runs of a job are remembered.
const runsKept = record.ExitedKept

// runsBefore returns the run history to store together with a new run of a batch job. It extends the existing history by the outcome of
// the run that is being replaced.
func (e *Editor) runsBefore(next, old *record.Job, now time.Time) *record.Runs {
	r := &record.Runs{Job: old.Spec.Name, Stamp: e.Writer.First(next.Stamp.Major)}
	if history := e.Index.Runs[r.Job]; history != nil && !history.Removed && history.Stamp.Major == old.Stamp.Major {
		r.Runs = slices.Clone(history.Runs)
	}

	run := record.EarlierRun{Incarnation: old.Incarnation()}
	for k, a := range e.Index.Slots[r.Job] {
		if k.Incarnation != run.Incarnation || !a.Accepted() || a.Unreadable {
			continue
		}

		ended := *a
		if !a.State.Final() {
			ended.State, ended.FinishedAt = api.Stopped, now
			ended.SetReason(reason.FromText("its job was started again"))
		}
		run.Tasks = append(run.Tasks, record.RunTask{Slot: k.Slot, Stamp: a.Stamp, Ended: ended})
	}

	slices.SortFunc(run.Tasks, func(a, b record.RunTask) int { return a.Slot - b.Slot })

	// An incarnation that was only waiting for its first scheduled time is not a run.
	if !old.Timer.Waits {
		r.Runs = append(r.Runs, run)
	}
	r.Runs = r.Runs[max(0, len(r.Runs)-runsKept):]
	return r
}
