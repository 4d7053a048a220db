package change

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file keeps a change that leaves a job's work the same from repeating that work. See [api.Job.SameWork].

// hasCompleted reports whether all tasks of the job have exited successfully, and will not restart. A service can complete too, as a
// migration in a Compose file does.
func (e *Editor) hasCompleted(job *record.Job) bool {
	for i := range job.Replicas() {
		task := e.Index.Slot(job.Slot(i))
		if task == nil {
			return false
		}

		exitedForGood := task.State == api.Stopped && task.WillNotRestart(job)
		if task.State != api.Complete && !exitedForGood {
			return false
		}
	}
	return job.Replicas() > 0
}

// ignoresRotatedSecrets reports whether a batch job or a completed service keeps its versions of secrets when it gets a client's spec,
// because newer ones would make it start over. An unfinished job that is sent again unchanged does get the current values.
func (e *Editor) ignoresRotatedSecrets(old *record.Job, spec api.Job) bool {
	if old.Lifecycle().Scheduled || spec.Schedule != "" {
		return false
	}
	if len(spec.Secrets) == 0 || len(spec.Secrets) != len(old.Spec.Secrets) {
		return false
	}

	// Treat secret versions that the client left empty as unchanged.
	spec.Secrets = slices.Clone(spec.Secrets)
	for i, oldSecret := range old.Spec.Secrets {
		if spec.Secrets[i].Version == "" {
			spec.Secrets[i].Version = oldSecret.Version
		}
	}
	continuesRun := old.Lifecycle().Batch && old.Spec.ChangesOnlyScheduling(spec)
	return continuesRun || old.Spec.SameWork(spec) && e.hasCompleted(old)
}

// keepSecretVersions gives the spec the old spec's versions of the same secrets, unless it runs other work anyway, such as a newer image.
func keepSecretVersions(spec, old *api.Job) {
	kept := *spec
	kept.Secrets = slices.Clone(spec.Secrets)
	for i := range kept.Secrets {
		kept.Secrets[i].Version = old.Secrets[i].Version
	}
	if old.SameWork(kept) {
		*spec = kept
	}
}

// renewSecrets gives a service that a user restarts the values that were set while it kept its secrets.
func (e *Editor) renewSecrets(old, next *record.Job) {
	current := e.Index.CurrentSecrets(&old.Spec)
	if !old.Lifecycle().Batch && !slices.Equal(current, old.Spec.Secrets) && e.Index.KeepsSecrets(old) {
		next.Spec.Secrets = current
		next.Previous = old.PublicSpec()
	}
}

// continueRun adapts the current run of a batch job to the spec of its next version.
func (e *Editor) continueRun(old, next *record.Job) {
	// The current run of a schedule stays at most once, or its failed tasks would start at an arbitrary time.
	hasOneRun := old.Lifecycle().HasOneRun() && next.Lifecycle().HasOneRun()
	switch {
	case next.Spec.Once() && !old.Spec.Once():
		const earlierAwarders = 0
		next.Awarder = e.awarder(earlierAwarders)
	case !next.Spec.Once() && hasOneRun:
		next.Awarder = nil
	}

	// Tasks that have failed may succeed with more memory, more time or another node.
	before, after := &old.Spec, &next.Spec
	mayHelp := before.TemplateHash(0) != after.TemplateHash(0) || before.TimeLimit != after.TimeLimit || !before.SamePlacement(*after)
	if mayHelp && hasOneRun && !after.Once() && e.anyTaskExitedForGood(old) {
		next.RestartSeq++
	}
}

// keepHashOfSameWork keeps the template hash if the next version runs the same work, and a new hash would interrupt the tasks of a batch
// job or run a completed service again. The old version may be nil.
func (e *Editor) keepHashOfSameWork(old, next *record.Job) {
	if old == nil || old.Hash == next.Hash || old.Incarnation() != next.Incarnation() || old.RestartSeq != next.RestartSeq {
		return
	}
	if next.Rollback == nil && (old.Lifecycle().Batch || e.hasCompleted(old)) && old.Spec.SameWork(next.Spec) {
		next.Hash = old.Hash
	}
}
