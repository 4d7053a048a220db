package deploys

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// tuning lists the job fields that users may adjust between deploys while the job still counts as running the same release.
var tuning = []string{"replicas", "update", "labels", "copies", "copy_every", "max_pause", "failover_after"}

// releasedSpec returns the spec in the form stored in a release. The canary count is cleared, so that a rollback does not pause.
func releasedSpec(spec api.Job) api.Job {
	spec.Update.Canary = 0
	return spec.Spec()
}

// differences returns the fields in which the job differs from a spec stored in a release. Secret values that users set directly are not
// part of a release, so their versions are ignored.
func (p *Project) differences(j *record.Job, spec api.Job) []string {
	current := releasedSpec(j.Spec)
	current.Secrets = slices.Clone(current.Secrets)
	for i, f := range current.Secrets {
		if i < len(spec.Secrets) && p.w.Index.ValueInForce(record.DeployedKeyOf(&current, f)) == nil {
			current.Secrets[i].Version = spec.Secrets[i].Version
		}
	}
	return current.Differs(spec)
}

// matchesRelease reports whether a service's job currently matches the spec stored in its release, apart from the ignored fields. It
// returns false if the service is nil.
func (p *Project) matchesRelease(service *record.ReleasedService, ignored []string) bool {
	if service == nil {
		return false
	}
	j, spec := p.job(service.Job), p.spec(*service)
	if j == nil || spec == nil {
		return false
	}
	isRelevant := func(field string) bool { return !slices.Contains(ignored, field) }
	return j.ETag == service.ETag || !slices.ContainsFunc(p.differences(j, *spec), isRelevant)
}

// releaseOf returns the release that the named job currently matches, or nil. If several match, it prefers the last successful release,
// and then the newest.
func (p *Project) releaseOf(job string) *record.ProjectRelease {
	current, newest := p.current(), p.newest()

	// Compare exactly first, since the newest release may have changed only tuning fields such as the replica count.
	if s := serviceIn(newest, job); s != nil && len(s.Changed) > 0 &&
		p.matchesRelease(s, nil) && !p.matchesRelease(serviceIn(current, job), nil) {
		return newest // even if its deploy has not succeeded
	}
	if p.matchesRelease(serviceIn(current, job), tuning) {
		return current
	}

	for _, r := range slices.Backward(p.releases) {
		if p.matchesRelease(serviceIn(r, job), tuning) {
			return r
		}
	}
	return nil
}

// changes lists the fields that differ between two specs. A changed file is listed by its path, instead of the field that mounts it.
// Labels are listed only if nothing else changed, because a deploy updates some labels along with the image.
func changes(old, next api.Job) []string {
	old, next = releasedSpec(old), releasedSpec(next)
	old.Secrets, old.Volumes = slices.Clone(old.Secrets), slices.Clone(old.Volumes)

	// Copy each changed file into the old spec, so that Differs does not report it again.
	var paths []string
	for _, f := range next.Secrets {
		i := slices.IndexFunc(old.Secrets, func(o api.SecretFile) bool { return o.Path == f.Path })
		if i >= 0 && old.Secrets[i] != f {
			old.Secrets[i] = f
			paths = append(paths, f.Path)
		}
	}

	for _, v := range next.Volumes {
		i := slices.IndexFunc(old.Volumes, func(o api.Volume) bool { return o.OfImage() && o.Target == v.Target })
		if i >= 0 && v.OfImage() && old.Volumes[i].Source != v.Source {
			old.Volumes[i] = v
			paths = append(paths, v.Target)
		}
	}

	all := append(old.Differs(next), paths...)
	if len(all) == 1 {
		return all
	}
	return slices.DeleteFunc(all, func(field string) bool { return field == "labels" })
}
