package change

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// checkCombinations returns an error if the write gives the job a setting that cannot work together
// with another job. A conflict that exists already, as after a partition, does not block writes.
func (e *Editor) checkCombinations(old, next *record.Job) error {
	spec := &next.Spec

	// A restart, a rollback or a restore sends no spec, but can also bring back a project or make a network internal.
	if next.ShouldRun() && next.Rollback == nil {
		if err := e.checkIsolation(spec); err != nil {
			return err
		}
	}

	mayConflict := spec.Apart != "" || !spec.Autoscale.IsZero() || spec.NetworkOf() != ""
	if !mayConflict || next.Removed || next.Rollback != nil {
		return nil
	}

	related := e.Index.SidecarsOf(spec.Name)
	related = append(related, e.Index.Find(index.ByApartGroup, spec.ApartGroup().String())...)
	if owner := e.Index.Job(spec.NetworkOf()); owner != nil {
		related = append(related, owner)
	}

	for _, other := range related {
		if other.Removed || other.Spec.Name == spec.Name {
			continue
		}
		if isPreStartOf(other, next) {
			continue // the step has ended before its service starts
		}
		if jobExists(old) && conflictBetween(&old.Spec, &other.Spec) != nil {
			continue
		}
		if err := conflictBetween(spec, &other.Spec); err != nil {
			return err
		}
	}
	return nil
}

// conflictBetween returns an error if the job cannot work together with the other job.
func conflictBetween(job, other *api.Job) error {
	if !job.Autoscale.IsZero() && isLastingSidecar(other, job) {
		return api.Errorf(api.Invalid, "job %s cannot be autoscaled: job %s shares its network, and would not scale with it",
			job.Name, other.Name).WithHint("remove %s or give it its own network first", other.Name)
	}
	if !other.Autoscale.IsZero() && isLastingSidecar(job, other) {
		return api.Errorf(api.Invalid, "job %s cannot share the network of job %s, which is autoscaled", job.Name, other.Name).
			WithHint(reason.TryFixedScale, other.Name)
	}

	if !api.MustStayApart(job, other) {
		return nil
	}
	for _, volume := range job.BindingVolumes(0) {
		if slices.Contains(other.BindingVolumes(0), volume) {
			return api.Errorf(api.Invalid, "job %s cannot stay apart from job %s: both mount volume %s, which is stored on one node",
				job.Name, other.Name, volume).WithHint("give each job its own volume, or take one out of group %s", job.Apart)
		}
	}
	return nil
}

// isLastingSidecar reports whether the job is a service in the owner's network namespace. A batch
// job, such as a debugging command, does not have to follow the owner's number of tasks.
func isLastingSidecar(job, owner *api.Job) bool {
	return job.NetworkOf() == owner.Name && !record.LifecycleOf(job).Batch
}
