package action

import (
	"fmt"
	"time"
)

// A Rewrite is an action that changes the record of a job, as a user's request does. The node writes the change, and plans
// nothing for the job until that is done.
type Rewrite interface {
	Action
	rewritesJob()
}

func (BecomeAwarder) rewritesJob() {}

func (RollBack) rewritesJob() {}

func (BeginRun) rewritesJob() {}

func (ResetTimer) rewritesJob() {}

func (FollowSecrets) rewritesJob() {}

// BecomeAwarder makes this node the only one that awards the slots of a job whose tasks run at most once, see [record.Awarder].
type BecomeAwarder struct {
	Job         string
	Incarnation int64
}

func (a BecomeAwarder) String() string { return "take over " + a.Job }

// RollBack restores a job's previous version after a task of the current version has failed.
type RollBack struct {
	Job  string
	ETag string // of the job version that failed; nothing happens if the job has changed since
	Why  string // the failure, as a sentence for users
}

func (a RollBack) String() string { return "roll back " + a.Job }

// BeginRun begins the run of a scheduled job that is due, or records that it is skipped.
type BeginRun struct {
	Job  string
	ETag string // of the job's current version; nothing happens if the job has changed since
	Due  time.Time
	Skip bool // skip this run, since the previous one is still running
}

func (a BeginRun) String() string {
	verb := "run"
	if a.Skip {
		verb = "skip"
	}
	return fmt.Sprintf("on schedule: %s %s of %s", verb, a.Job, a.Due.Format(time.RFC3339))
}

// ResetTimer reschedules a job's next run to the first scheduled time after From. It repairs a timer that a wrong clock has set, and starts
// no run.
type ResetTimer struct {
	Job  string
	ETag string // of the job version whose timer is wrong; nothing happens if the job has changed since
	From time.Time
}

func (a ResetTimer) String() string {
	return fmt.Sprintf("on schedule: run %s next after %s", a.Job, a.From.Format(time.RFC3339))
}

// FollowSecrets updates a job to the current versions of its secrets. When a secret changes, the job's coordinator writes the new version
// into the job, which triggers a normal update of its tasks. This avoids a second update mechanism, and lets a job catch up on a change
// that it missed.
type FollowSecrets struct {
	Job  string
	ETag string // of the job version with the outdated secrets; nothing happens if the job has changed since
}

func (a FollowSecrets) String() string { return "follow the secrets of " + a.Job }
