package jobspec

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// KeepGuards gives job, to which a rollback returns, the guards that the job has now, and those that its domains have in others to
// which they have moved. It reports whether that has changed job.
func KeepGuards(job *api.Job, now api.Job, others ...api.Job) bool {
	before := job.Domains
	domains := slices.Clone(before)
	for _, other := range others {
		for i, d := range domains {
			if moved, _ := api.MatchDomain(other.Domains, d.Name, d.Path); moved.Name == d.Name && moved.Path == d.Path {
				domains[i] = d.WithGuards(moved)
			}
		}
	}
	job.Domains = api.KeepGuards(domains, now.Domains)
	job.AddGuardedPaths(now.GuardedPaths())
	return !slices.Equal(job.Domains, before)
}

// RestoreGuards gives the names that a rollback to job serves again the guards that they had last. Later has the versions after job,
// starting with the current one. It reports whether that has changed job.
func RestoreGuards(job *api.Job, later []api.Job) (changed bool) {
	named := func(j api.Job, name string) []api.Domain {
		return slices.DeleteFunc(slices.Clone(j.Domains), func(d api.Domain) bool { return d.Name != name })
	}

	for _, d := range job.Domains {
		last := slices.IndexFunc(later, func(j api.Job) bool { return len(named(j, d.Name)) > 0 })
		if last <= 0 { // [KeepGuards] covers the names of the current version
			continue
		}

		job.AddGuardedPaths(later[last].GuardedPaths())
		old := named(*job, d.Name)
		if guarded := api.KeepGuards(old, named(later[last], d.Name)); !slices.Equal(guarded, old) {
			others := slices.DeleteFunc(slices.Clone(job.Domains), func(o api.Domain) bool { return o.Name == d.Name })
			job.Domains = slices.Concat(others, guarded)
			changed = true
		}
	}
	return changed
}

// KeptGuards is the note for a job that [KeepGuards] has changed. It takes the name of the job.
const KeptGuards = "%s keeps the guards of its domains: orch update %[1]s --domain, or a deploy, changes them"
