package core

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// Before each start, a node looks for containers that orch did not start, and that can write to the
// task's data. [policy.WriterSearch] judges the result. A task waits on its node instead of being
// refused in the auction, where another node would win and start it without the data.

const (
	writerWaitPause    = 2 * time.Second  // between two searches while a task waits
	writerWarningPause = 30 * time.Second // between two searches while a running task has a warning
)

// findWriters asks the engine for the foreign writers of a task's data.
func (t *Tasks) findWriters(f *flow.Flow, spec *api.Job, key record.SlotKey) policy.WriterSearch {
	find := &effect.FindWriters{Driver: spec.Driver, Mounts: policy.WrittenMounts(spec, key.Slot)}
	if len(find.Mounts) == 0 {
		return policy.WriterSearch{}
	}

	err := f.Do(find)
	return policy.WriterSearch{Node: t.cfg.Name, Writers: find.Writers, Err: err}
}

// checkWriters returns errMustWait if the starting task has to wait for another writer.
// Otherwise it records or clears the task's warning.
func (f *taskFlow) checkWriters() error {
	t, start := f.tasks, f.start
	job := t.versionToStart(start)
	if job == nil || !t.cfg.FindsWriters {
		return nil
	}

	// Read the record first, because the attempt may be replaced during the search.
	yields := !start.Earlier && t.index.Slot(start.Key).YieldsToWriters()
	search := t.findWriters(f.Flow, &job.Spec, start.Key)
	if search.Err != nil && (f.unwanted || f.TimedOut) {
		return search.Err // the start was canceled
	}

	if why := search.WhyWait(&job.Spec); why != nil && yields {
		t.table.updateSlot(start.Key, start.Epoch, f.Now, func(assignment *record.Assignment) {
			if assignment.State.Live() {
				assignment.State = api.Starting
				assignment.SetReason(why)
				t.volumes.SettleData(assignment, f.Now)
			}
		})
		return errMustWait
	}

	search.Sharers = t.sharersOf(&job.Spec, start.Key, f.Now)
	warning := cmp.Or(search.Warning(&job.Spec), t.mounts.describeDataOfOthers(&job.Spec, start.Key))
	t.table.updateSlot(start.Key, start.Epoch, f.Now, func(assignment *record.Assignment) {
		if assignment.AwaitsWriter() {
			assignment.SetReason(nil)
		}
		assignment.Writers.SetWarning(warning)
	})
	return nil
}

// refreshWriterWarning updates or clears the warning of a running task.
func (t *Tasks) refreshWriterWarning(f *flow.Flow, check action.CheckWriters) {
	attempt := t.index.Slot(check.Key)
	if attempt != nil && attempt.Writers.Kind == reason.KindDataOfOthers {
		return // it describes what the task found when it started
	}
	spec := t.index.Job(check.Key.Job).SpecOfTask(attempt)

	// Jobs may share data for years, and the table is enough to follow that.
	var search policy.WriterSearch
	if attempt != nil && attempt.Writers.Kind != reason.KindSharedData {
		search = t.findWriters(f, spec, check.Key)
	}
	if search.Err != nil {
		return // the writer may still be there
	}

	search.Sharers = t.sharersOf(spec, check.Key, f.Now)
	t.table.updateSlot(check.Key, check.Epoch, f.Now, func(assignment *record.Assignment) {
		assignment.Writers.SetWarning(search.Warning(spec))
	})
}
