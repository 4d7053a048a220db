package deploys

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// tuning has the fields of a job that people change between deploys without giving it another release.
var tuning = []string{"replicas", "update", "labels", "copies", "copy_every", "max_pause", "failover_after"}

// released returns spec as a release has it. A rollback does not wait at canaries.
func released(spec api.Job) api.Job {
	spec.Update.Canary = 0
	return spec.Spec()
}

// differences returns the fields in which the job j is not as a release has it in spec. The values of secrets that people set are no
// part of a release.
func (p *Project) differences(j *record.Job, spec api.Job) []string {
	now := released(j.Spec)
	now.Secrets = slices.Clone(now.Secrets)
	for i, f := range now.Secrets {
		if i < len(spec.Secrets) && p.w.Index.ValueInForce(record.DeployedKeyOf(&now, f)) == nil {
			now.Secrets[i].Version = spec.Secrets[i].Version
		}
	}
	return now.Differs(spec)
}

// has reports whether the job of s has that version, but for the ignored fields. The service may be nil.
func (p *Project) has(s *record.ReleasedService, ignored []string) bool {
	if s == nil {
		return false
	}
	j, spec := p.job(s.Job), p.spec(*s)
	if j == nil || spec == nil {
		return false
	}
	counts := func(field string) bool { return !slices.Contains(ignored, field) }
	return j.ETag == s.ETag || !slices.ContainsFunc(p.differences(j, *spec), counts)
}

// releaseOf returns the release that the named job has, or nil. If several have the job like this, it is the last good one, or else
// the newest.
func (p *Project) releaseOf(job string) *record.ProjectRelease {
	current, newest := p.current(), p.newest()
	if s := serviceIn(newest, job); s != nil && len(s.Changed) > 0 && p.has(s, nil) && !p.has(serviceIn(current, job), nil) {
		return newest // even if it has only tuned the job
	}
	if p.has(serviceIn(current, job), tuning) {
		return current
	}
	for _, r := range slices.Backward(p.releases) {
		if p.has(serviceIn(r, job), tuning) {
			return r
		}
	}
	return nil
}

// changes returns the fields in which next differs from old, with the paths of changed files in place of the fields that mount them.
// Labels count only alone, since a deploy changes some along with an image.
func changes(old, next api.Job) []string {
	old, next = released(old), released(next)
	old.Secrets, old.Volumes = slices.Clone(old.Secrets), slices.Clone(old.Volumes)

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
