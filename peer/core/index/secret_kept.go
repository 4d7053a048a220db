package index

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// KeepsSecrets reports whether a secret's new value has to wait for the job's next run, because an update would repeat the job's work.
// That is so for a batch job, a service that has completed, and a one-time service that is running or has ended.
func (x *Index) KeepsSecrets(job *record.Job) bool {
	if job.Lifecycle().Batch {
		return true
	}

	// The slots count even while the job is stopped. An update would hide that they have completed.
	isAwaited := x.IsOneTime(job)
	hasTasks := false
	for slot := range x.PossibleSlots(job) {
		task := x.Slot(job.Slot(slot))
		if task == nil && job.Lifecycle().Global {
			continue // the node may not be eligible
		}
		if task == nil || !mustNotBeRepeated(job, task, isAwaited) {
			return false
		}
		hasTasks = true
	}
	return hasTasks
}

// mustNotBeRepeated reports whether only a user may replace the task of a service.
func mustNotBeRepeated(job *record.Job, task *record.Assignment, isAwaited bool) bool {
	if !task.WillNotRestart(job) {
		return isAwaited && task.IsUpToDate(job) && task.State.Live() && !task.RestartPending()
	}

	// Any other service that has failed may be waiting for the right value.
	hadOneTry := job.Spec.Project() != "" && job.Spec.Restart.Policy == "no" || job.TriesOnce() && task.NeverWorked
	return task.State != api.Failed || isAwaited || hadOneTry
}

// IsOneTime reports whether another service waits for the job to complete, according to the newest release that has the job.
func (x *Index) IsOneTime(job *record.Job) bool {
	project := job.Spec.Project()
	if project == "" || job.Spec.Restart.Policy == "always" {
		return false
	}

	isJob := func(s record.ReleasedService) bool { return s.Job == job.Spec.Name }
	var releases []*record.ProjectRelease
	for key, release := range x.ProjectReleases {
		if key.Project == project && !release.Removed && slices.ContainsFunc(release.Services, isJob) {
			releases = append(releases, release)
		}
	}
	if len(releases) == 0 {
		return false
	}

	newest := slices.MaxFunc(releases, func(a, b *record.ProjectRelease) int {
		return cmp.Or(cmp.Compare(a.Number, b.Number), a.StartedAt.Compare(b.StartedAt), cmp.Compare(a.Key.ID, b.Key.ID))
	})
	name := newest.Services[slices.IndexFunc(newest.Services, isJob)].Name
	return slices.ContainsFunc(newest.Services, func(other record.ReleasedService) bool {
		return other.DependsOn[name] == "service_completed_successfully"
	})
}
