package change

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// allKnowHooks returns an error if next, the version after old or nil, gets hooks that some member does not know. That node would leave the
// job alone: it would neither stop its old tasks, nor lead connections to the new ones.
func (e *Editor) allKnowHooks(old, next *record.Job, now time.Time) error {
	has := func(j *record.Job) bool {
		return j != nil && !j.Removed && len(j.Spec.PostStart)+len(j.Spec.PreStop) > 0
	}
	if has(old) || !has(next) {
		return nil
	}
	return e.allRead(api.FormatFive, next, "post_start or pre_stop", now)
}

// allKnowPriority returns an error if next, the version after old or nil, gets a priority while some member knows none. That node would
// leave the job alone, although it may run a task of it.
func (e *Editor) allKnowPriority(old, next *record.Job, now time.Time) error {
	has := func(j *record.Job) bool { return j != nil && !j.Removed && j.Spec.Priority != 0 }
	if has(old) || !has(next) {
		return nil
	}
	return e.allRead(api.FormatFive, next, "a priority", now)
}
