package change

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Create returns the change that creates a job, which must not exist yet.
func Create(spec api.Job, o api.WriteOptions) Change {
	ch := newChange("submit", spec.Name, o, spec)
	ch.wants = &spec
	ch.next = func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error) {
		if old != nil && !old.Removed {
			return nil, e.nameTaken(old, now)
		}
		return e.firstVersion(ch, spec, old, now)
	}
	return ch
}

// Replace returns the change that replaces a job's spec, or creates the job if it does not exist.
func Replace(spec api.Job, o api.WriteOptions) Change {
	ch := newChange("put", spec.Name, o, spec)
	ch.wants = &spec
	ch.next = func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error) {
		if old == nil || old.Removed {
			return e.firstVersion(ch, spec, old, now)
		}

		spec := o.Replacing(old.Spec, spec)
		e.keepUnseenGuards(ch, &spec, old)
		if err := cmp.Or(normalizeSchedule(&spec, &old.Spec), e.checkVolumeOptions(&spec, &old.Spec)); err != nil {
			return nil, err
		}

		keepsSecrets := onlyReprioritizes(old, spec)
		if err := e.resolveVersions(ch, &spec, &old.Spec); err != nil {
			return nil, err
		}
		if keepsSecrets {
			spec.Secrets = old.Spec.Secrets
		}

		// Stored fields that an older client does not know were merged in, and may conflict with the fields that it sent.
		if !o.Knows(max(api.FormatThree, spec.Format())) {
			if err := spec.Validate(); err != nil {
				return nil, err
			}
		}

		dropIdleCanaries(&spec, old)
		if len(spec.Differs(old.Spec)) == 0 {
			return nil, nil
		}
		next := e.nextOf(old, now)

		// The tasks of a batch job may already have finished, so a changed spec starts a new incarnation unless the current run can
		// continue. In that case, a changed schedule counts from now.
		keepsRun := old.KeepsRun(&spec)
		if keepsRun && (spec.Schedule != old.Spec.Schedule || spec.TimeZone != old.Spec.TimeZone) {
			next.Timer.Set = now.UTC()
			next.Timer.Last = time.Time{}
			if !record.LifecycleOf(&spec).Scheduled {
				next.Timer = record.Timer{}
			}
		} else if !keepsRun && (record.LifecycleOf(&spec).Batch || old.Lifecycle().Batch) {
			var err error
			next, err = e.newIncarnation(spec, old, now)
			if err != nil {
				return nil, err
			}
			if record.LifecycleOf(&spec).Scheduled && old.Lifecycle().Scheduled {
				next.EarlierRuns = e.runsBefore(next, old, now)
			}
		}

		next.Spec, next.Previous = spec, old.PublicSpec()
		return next, nil
	}
	return ch
}

// onlyReprioritizes reports whether a client's spec changes only the priority of an unscheduled batch job. The job must then keep its
// secret versions, because picking up a rotated secret would make it start over.
func onlyReprioritizes(old *record.Job, spec api.Job) bool {
	kind := old.Lifecycle()
	if !kind.Batch || kind.Scheduled || spec.Priority == old.Spec.Priority || len(spec.Secrets) != len(old.Spec.Secrets) {
		return false
	}

	// Treat secret versions that the client left empty as unchanged.
	spec.Secrets = slices.Clone(spec.Secrets)
	for i, oldFile := range old.Spec.Secrets {
		spec.Secrets[i].Version = cmp.Or(spec.Secrets[i].Version, oldFile.Version)
	}
	return old.Spec.ChangesOnlyPriority(spec)
}

// firstVersion returns the first version of a job that a user creates. The tombstone is that of a removed job with the same name, or nil.
func (e *Editor) firstVersion(ch Change, spec api.Job, tombstone *record.Job, now time.Time) (*record.Job, error) {
	e.keepUnseenGuards(ch, &spec, nil)
	if err := cmp.Or(normalizeSchedule(&spec, nil), e.checkVolumeOptions(&spec, nil)); err != nil {
		return nil, err
	}
	if err := e.resolveVersions(ch, &spec, nil); err != nil {
		return nil, err
	}
	return e.newIncarnation(spec, tombstone, now)
}

// Restore returns the change that recreates a quarantined job, which this node took out of its table after a long downtime. If there is
// no such job (nil), the change succeeds only as a retry of a request that was already executed.
func Restore(r api.Restoring, quarantined *record.Job, o api.WriteOptions) Change {
	ch := newChange("restore", r.Job, o, r)
	ch.next = func(e *Editor, _ Change, old *record.Job, now time.Time) (*record.Job, error) {
		switch {
		case quarantined == nil:
			return nil, api.Errorf(api.JobNotFound, "node %s has not set aside a job named %.80q", e.Name, r.Job).WithHint(reason.TryRecover)
		case old != nil && !old.Removed:
			return nil, e.nameTaken(old, now)
		case quarantined.Unknown != "":
			return nil, e.newerVersionError(quarantined, now)
		}

		next, err := e.newIncarnation(quarantined.Spec, old, now)
		if err != nil {
			return nil, err
		}

		// The new incarnation must win if the quarantined record ever reappears.
		next.Stamp.Major = record.NextIncarnation(next.Incarnation(), quarantined)
		next.Stopped, next.RestartSeq = quarantined.Stopped, quarantined.RestartSeq
		next.Previous, next.Restored = quarantined.PublicSpec(), quarantined.Incarnation()

		// A restore must not promote canaries, so it uses the stable version.
		if quarantined.HasCanaries() {
			next.Spec = previousWithGuards(quarantined)
		}
		return next, nil
	}
	return ch
}

// Remove returns the change that removes a job for good.
func Remove(name string, o api.WriteOptions) Change {
	return edited(newChange("remove", name, o, o.Force), func(_ *Editor, j *record.Job) (bool, error) {
		j.Removed = true
		j.Forced = o.Force
		j.Stamp.Mid = record.RemovedMid
		return true, nil
	})
}

// Scale returns the change that sets the number of tasks of a service.
func Scale(name string, replicas int, o api.WriteOptions) Change {
	return edited(newChange("scale", name, o, replicas), func(_ *Editor, j *record.Job) (bool, error) {
		if j.Lifecycle().Batch {
			return false, api.Errorf(api.NotScalable, "cannot scale batch job %s: its number of tasks is fixed", name).
				WithHint("submit a new job with the number of tasks you need")
		}
		if j.Lifecycle().Global {
			return false, api.Errorf(api.NotScalable, "cannot scale global job %s: it runs one task on each node", name).
				WithHint(reason.TryConstraint, name)
		}

		changed := j.Spec.Replicas != replicas
		j.Spec.Replicas = replicas
		return changed, j.Spec.Workable() // the rest of a stored job is not checked again
	})
}

// Stop returns the change that stops the tasks of a job, but keeps the job.
func Stop(name string, o api.WriteOptions) Change {
	ch := edited(newChange("stop", name, o, o.StopTimeout), func(_ *Editor, j *record.Job) (bool, error) {
		changed := !j.Stopped
		j.Stopped = true
		return changed, nil
	})
	return withStopTimeout(ch)
}

// Restart returns the change that starts a stopped job, or replaces all tasks of a running one. A job that is scheduled or runs at most
// once starts a new run. With o.NoRun, a scheduled job only resumes its schedule.
func Restart(name string, o api.WriteOptions) Change {
	ch := edited(newChange("restart", name, o, o.StopTimeout), func(e *Editor, j *record.Job) (bool, error) {
		if j.Stopped {
			j.Stopped = false

			// Tasks that exited for good start again only if the template hash changes, and RestartSeq is part of that hash.
			if e.anyTaskOver(j) {
				j.RestartSeq++
			}
			return true, nil
		}

		if j.HasCanaries() {
			return false, api.Errorf(api.Invalid, "job %s is paused at the canary, so only its canary tasks would restart", name).
				WithHint(reason.TryPromote, name)
		}
		if j.Lifecycle().Batch && !e.anyTaskOver(j) {
			return false, api.Errorf(api.Invalid, "cannot restart batch job %s: completed tasks do not run again", name).
				WithHint("submit the job under another name")
		}

		j.RestartSeq++
		return true, nil
	})

	restartTasks := ch.next
	ch.next = func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error) {
		if err := e.checkPreStart(old, now); err != nil {
			return nil, err
		}

		if old != nil && !old.Removed && (old.Lifecycle().AtMostOnce || old.Lifecycle().Scheduled) {
			if err := e.mayCreate(); err != nil {
				return nil, err
			}
			if o.NoRun && old.Lifecycle().Scheduled {
				return e.resumeSchedule(ch, old, now)
			}
			return e.runAgain(ch, old, now, now) // a task that may have run does not run again in this incarnation
		}

		next, err := restartTasks(e, ch, old, now)
		if err != nil || next == nil {
			return nil, err
		}

		// If the last change replaced no task, the rollback target has the same template, and a failed restart would undo that change
		// too. Make the current version the target instead.
		if next.RestartSeq != old.RestartSeq && old.Previous != nil && old.Previous.Template == old.Hash {
			next.Previous = old.PublicSpec()
		}
		return next, e.resolveAgain(ch, next, old)
	}
	return withStopTimeout(ch)
}

// resumeSchedule resumes a stopped scheduled job without starting a run. It returns nil if the job is not stopped.
//
// The result is a new incarnation that waits for the next scheduled time. The old incarnation would continue its last run, or catch up on
// a run that was missed while the job was stopped.
func (e *Editor) resumeSchedule(ch Change, old *record.Job, now time.Time) (*record.Job, error) {
	if !old.Stopped {
		return nil, nil
	}
	next, err := e.runAgain(ch, old, now, now)
	next.Timer.Waits = true
	return next, err
}

// anyTaskOver reports whether any task of the job has exited and will not restart until the job's template changes.
func (e *Editor) anyTaskOver(j *record.Job) bool {
	for k, a := range e.Index.Slots[j.Spec.Name] {
		if k.Incarnation == j.Incarnation() && a.IsOver(j) {
			return true
		}
	}
	return false
}
