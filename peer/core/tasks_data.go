package core

// This file finds out whether a failed update has written to its data, on which the rollback depends. See [world.World.DataVerdict].

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/sharing"
	"github.com/exitae337/orchestergo/runtime"
)

// maxDataCheckText limits the file name and the error in a [record.DataCheck].
const maxDataCheckText = 300

// noteDataUse records that an attempt's first container runs a new image on old data. It has to run before the container's anonymous
// volumes are recorded, because it tells inherited ones from new ones.
func (t *Tasks) noteDataUse(assignment *record.Assignment, container *runtime.Container) {
	job := t.index.Job(assignment.Key.Job)
	isFirstStart := assignment.StartedAt.IsZero() && !container.StartedAt.IsZero()
	if !isFirstStart || job == nil || assignment.Hash != job.Hash || !job.ChangesImage() {
		return
	}

	old := t.lastOldContainer(assignment)
	mounts := sharing.DataMounts(&job.Spec, assignment.Key.Slot, container.Anonymous)
	previous := sharing.Task(job.Previous, assignment.Key.Slot)
	paths := strings.Join(sharing.ConvertiblePaths(mounts, previous, t.earlierAnonymous(assignment.Key, old)), ":")

	if assignment.MayHaveChangedData(job) {
		// An earlier attempt has left its result, or a check that is due. That check would miss data which is no longer mounted.
		if assignment.DataCheck.IsDue() && assignment.DataCheck.Paths != paths {
			assignment.DataCheck = record.DataCheck{}
		}
	} else if paths != "" {
		since := oldWritesEnd(assignment, old, container)
		for _, migration := range t.migrationsBeside(job, assignment.Key.Slot, old) {
			if began := writesBegin(&migration.Container); began.Before(since) {
				since = began
			}
		}
		assignment.DataCheck = record.DataCheck{Since: since.UTC(), Paths: paths}
	} else {
		return
	}
	assignment.DataChangedBy = job.Version()
}

// lastOldContainer returns the container of another version that the attempt follows on this node, or nil.
func (t *Tasks) lastOldContainer(assignment *record.Assignment) (last *action.Container) {
	for _, container := range t.slotContainers(assignment.Key) {
		labels := container.Labels
		if labels.TemplateHash != assignment.Hash && !container.StartedAt.IsZero() {
			last = &container
		}
	}
	return last
}

// slotContainers returns the listed containers of a slot, in the order in which they last started.
func (t *Tasks) slotContainers(key record.SlotKey) []action.Container {
	containers := slices.DeleteFunc(slices.Clone(t.machine.byJob[key.Job]), func(c action.Container) bool { return c.Key() != key })
	slices.SortFunc(containers, func(a, b action.Container) int {
		return cmp.Or(a.StartedAt.Compare(b.StartedAt), cmp.Compare(a.Labels.Epoch, b.Labels.Epoch))
	})
	return containers
}

// earlierAnonymous returns the names of the anonymous volumes that the slot's last task had. Its container may be nil.
func (t *Tasks) earlierAnonymous(key record.SlotKey, old *action.Container) (names []string) {
	if old != nil {
		for _, mount := range old.Anonymous {
			names = append(names, mount.Volume)
		}
	}

	// The record also has the volumes that have arrived from another node, or from a pre_start step.
	if set := t.index.Anonymous[key.PinKey()]; set.Exists() {
		for _, volume := range set.Volumes {
			if !volume.Unmounted {
				names = append(names, volume.Name)
			}
		}
	}
	return names
}

// oldWritesEnd returns the time after which a write to the task's data counts as one of the new version. That includes the writes of
// pre_start steps. The old container may be nil.
func oldWritesEnd(assignment *record.Assignment, old *action.Container, container *runtime.Container) time.Time {
	hasStayed := assignment.OwnedSince() < assignment.Epoch()
	switch {
	case old == nil || !hasStayed:
		return assignment.AcceptedAt
	case old.State == runtime.Exited && !old.FinishedAt.IsZero():
		return old.FinishedAt
	}

	// The old instance keeps running.
	return writesBegin(container)
}

// writesBegin returns the time from which a container may have written. Its program runs just before the engine notes the start.
func writesBegin(container *runtime.Container) time.Time {
	return container.StartedAt.Add(-time.Second)
}

// migrationsBeside returns the containers of other jobs that have started a new image on the slot's data while its old container ran.
// A one-time service converts the data before the service that needs it is updated. The old container may be nil.
func (t *Tasks) migrationsBeside(job *record.Job, slot int, old *action.Container) (migrations []action.Container) {
	if old == nil {
		return nil
	}

	task := sharing.Task(&job.Spec, slot)
	for _, container := range t.machine.listing.Containers {
		other := t.index.Job(container.Labels.Job)
		if other == nil || other == job || container.Labels.TemplateHash != other.Hash || !container.StartedAt.After(old.StartedAt) {
			continue
		}

		gotNewImage := other.ChangesImage() && other.UpdatedAt.After(old.StartedAt)
		isNew := gotNewImage || sharing.RunSameImage(job.Spec, other.Spec)
		if isNew && task.BothWrite(sharing.Task(&other.Spec, container.Labels.Slot)) != "" {
			migrations = append(migrations, container)
		}
	}
	return migrations
}

// beginDataCheck reports whether to execute the action now. A deploy that has stopped a service for its steps is about to replace the
// version in question.
func (t *Tasks) beginDataCheck(check action.CheckData) bool {
	state := t.stateOf(check.Key)
	if state.checksData || t.index.AwaitsPreStart(check.Key.Job) {
		return false
	}
	state.checksData = true
	return true
}

// checkData runs the data check of an ended attempt, and records its result. The result is dropped if a new attempt has begun meanwhile.
func (t *Tasks) checkData(f *flow.Flow, check action.CheckData) {
	var result record.DataCheck
	if !check.OldRuns {
		file, err := t.findChange(f, check.Key)
		result.File = reason.Cut(file, maxDataCheckText)
		if err != nil {
			result.Error = reason.Cut(err.Error(), maxDataCheckText)
		}
	}
	t.stateOf(check.Key).checksData = false

	// Table.updateSlot leaves an ended attempt alone.
	old := t.index.Slot(check.Key)
	if !t.table.ownsAttempt(old, check.Epoch) {
		return
	}
	next := *old
	next.DataCheck = result
	if result == (record.DataCheck{}) {
		next.DataChangedBy = 0
	}
	next.Stamp = t.writer.NextStamp(old.Stamp)
	t.table.put(next.Record, f.Now)
}

// findChange returns a file that has changed in the data of the slot's [record.DataCheck], or "".
func (t *Tasks) findChange(f *flow.Flow, key record.SlotKey) (string, error) {
	job := t.index.Job(key.Job)
	attempt := t.index.Slot(key)
	if job == nil || attempt == nil {
		return "", errors.New("the task is gone")
	}
	spec := job.SpecOfTask(attempt)

	// The attempt itself may never have started.
	var anonymous []runtime.AnonymousMount
	if containers := t.slotContainers(key); len(containers) > 0 {
		anonymous = containers[len(containers)-1].Anonymous
	}
	mounts := sharing.DataMounts(spec, key.Slot, anonymous)

	find := &effect.FindChange{Driver: spec.Driver, Since: attempt.DataCheck.Since}
	for path := range strings.SplitSeq(attempt.DataCheck.Paths, ":") {
		i := slices.IndexFunc(mounts, func(mount api.Volume) bool { return mount.Target == path })
		if i < 0 {
			return "", errors.New("the task no longer mounts " + path)
		}
		find.Mounts = append(find.Mounts, mounts[i])
	}

	err := f.Do(find)
	return find.File, err
}
