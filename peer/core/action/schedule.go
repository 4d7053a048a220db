package action

import (
	"fmt"
	"time"
)

// BeginRun begins the run of a job that is due.
type BeginRun struct {
	Job  string
	ETag string // of the version that has run before
	Due  time.Time
	Skip bool // leave this one out, since the run before still goes on
}

func (a BeginRun) String() string {
	verb := "run"
	if a.Skip {
		verb = "skip"
	}
	return fmt.Sprintf("on schedule: %s %s of %s", verb, a.Job, a.Due.Format(time.RFC3339))
}

// ResetTimer makes the next run of a job the first one after a time. It begins none.
type ResetTimer struct {
	Job  string
	ETag string // of the version whose timer is wrong
	From time.Time
}

func (a ResetTimer) String() string {
	return fmt.Sprintf("on schedule: run %s next after %s", a.Job, a.From.Format(time.RFC3339))
}
