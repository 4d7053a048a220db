package change

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// checkHooksSupported returns an error if the write adds hooks while some member does not support them. That node would
// ignore the job: it would neither stop the old tasks nor route connections to the new ones. The old version may be
// nil.
func (e *Editor) checkHooksSupported(old, next *record.Job, now time.Time) error {
	hasHooks := func(job *record.Job) bool {
		return jobExists(job) && len(job.Spec.PostStart)+len(job.Spec.PreStop) > 0
	}
	if hasHooks(old) || !hasHooks(next) {
		return nil
	}
	return e.requireFormat(api.FormatFive, next, "post_start or pre_stop", now)
}

// checkPrioritySupported returns an error if the write adds a priority while some member does not support priorities.
// That node would ignore the job, even while running one of its tasks. The old version may be nil.
func (e *Editor) checkPrioritySupported(old, next *record.Job, now time.Time) error {
	hasPriority := func(job *record.Job) bool { return jobExists(job) && job.Spec.Priority != 0 }
	if hasPriority(old) || !hasPriority(next) {
		return nil
	}
	return e.requireFormat(api.FormatFive, next, "a priority", now)
}
