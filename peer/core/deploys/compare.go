package deploys

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// tuningFields lists the job fields that users may adjust between deploys while the job still counts as running the same release.
var tuningFields = []string{"replicas", "update", "labels", "copies", "copy_every", "max_pause", "failover_after"}

// releasedSpec returns the spec in the form stored in a release. The canary count is cleared, so that a rollback does not pause.
func releasedSpec(spec api.Job) api.Job {
	spec.Update.Canary = 0
	return spec.Spec()
}

// differences returns the fields in which the job differs from a spec stored in a release.
func (p *Project) differences(job *record.Job, stored api.Job) []string {
	current := releasedSpec(job.Spec)
	current.Secrets = slices.Clone(current.Secrets)

	// Secret values that users set directly are not part of a release, so make their versions compare equal.
	for i, secret := range current.Secrets {
		if i >= len(stored.Secrets) {
			break
		}
		deployedValue := p.w.Index.EffectiveDeployedValue(record.DeployedKeyOf(&current, secret))
		if deployedValue == nil {
			current.Secrets[i].Version = stored.Secrets[i].Version
		}
	}
	return current.Differs(stored)
}

// matchesRelease reports whether a service's job currently matches the spec stored in its release, apart from the ignored fields. It
// returns false if the service is nil.
func (p *Project) matchesRelease(service *record.ReleasedService, ignored []string) bool {
	if service == nil {
		return false
	}
	job := p.job(service.Job)
	spec := p.spec(*service)
	if job == nil || spec == nil {
		return false
	}
	if job.ETag == service.ETag {
		return true
	}

	for _, field := range p.differences(job, *spec) {
		if !slices.Contains(ignored, field) {
			return false
		}
	}
	return true
}

// releaseOf returns the release that the named job currently matches, or nil.
func (p *Project) releaseOf(job string) *record.ProjectRelease {
	if p.hasNewestChanges(job) {
		return p.newest() // even if its deploy has not succeeded
	}

	// Several releases may match. Prefer the last successful one, and then newer ones.
	lastGood := p.lastSuccessful()
	if p.matchesRelease(serviceIn(lastGood, job), tuningFields) {
		return lastGood
	}
	for _, release := range slices.Backward(p.releases) {
		if p.matchesRelease(serviceIn(release, job), tuningFields) {
			return release
		}
	}
	return nil
}

// hasNewestChanges reports whether the newest release changed the job, and the job matches that release rather than the
// last successful one.
func (p *Project) hasNewestChanges(job string) bool {
	newest := serviceIn(p.newest(), job)
	if newest == nil || len(newest.Changed) == 0 {
		return false
	}

	// Ignore no fields, since the release may have changed only tuning fields such as the replica count.
	lastGood := serviceIn(p.lastSuccessful(), job)
	return p.matchesRelease(newest, nil) && !p.matchesRelease(lastGood, nil)
}

// changedFields lists the fields that differ between two specs. A changed file is listed by its path, instead of the
// field that mounts it.
func changedFields(oldJob, nextJob api.Job) []string {
	old := releasedSpec(oldJob)
	next := releasedSpec(nextJob)

	// Copy the changed files into the old spec, so that Differs does not report them again.
	secretPaths := copyChangedSecrets(&old, &next)
	mountPaths := copyChangedImageMounts(&old, &next)

	fields := old.Differs(next)
	fields = append(fields, secretPaths...)
	fields = append(fields, mountPaths...)

	// List labels only if nothing else changed, because a deploy updates some labels along with the image.
	if len(fields) == 1 {
		return fields
	}
	return slices.DeleteFunc(fields, func(field string) bool { return field == "labels" })
}

// copyChangedSecrets returns the paths of the mounted secrets that differ between two specs. It also copies them from next
// to old, so that a later comparison ignores them.
func copyChangedSecrets(old, next *api.Job) []string {
	old.Secrets = slices.Clone(old.Secrets)

	var paths []string
	for _, secret := range next.Secrets {
		samePath := func(other api.SecretFile) bool { return other.Path == secret.Path }
		i := slices.IndexFunc(old.Secrets, samePath)
		if i >= 0 && old.Secrets[i] != secret {
			old.Secrets[i] = secret
			paths = append(paths, secret.Path)
		}
	}
	return paths
}

// copyChangedImageMounts returns the paths of the image mounts whose source differs between two specs. It also copies them
// from next to old, so that a later comparison ignores them.
func copyChangedImageMounts(old, next *api.Job) []string {
	old.Volumes = slices.Clone(old.Volumes)

	var paths []string
	for _, mount := range next.Volumes {
		if !mount.OfImage() {
			continue
		}

		sameTarget := func(other api.Volume) bool { return other.OfImage() && other.Target == mount.Target }
		i := slices.IndexFunc(old.Volumes, sameTarget)
		if i >= 0 && old.Volumes[i].Source != mount.Source {
			old.Volumes[i] = mount
			paths = append(paths, mount.Target)
		}
	}
	return paths
}
