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

// RestoreGuards gives the domains that a rollback to job serves again the guards that they had last. Later has the versions after job,
// starting with the current one, and may include other jobs to which a domain has moved. It reports whether that has changed job.
func RestoreGuards(job *api.Job, later []api.Job) (changed bool) {
	before := job.Domains
	job.Domains = slices.Clone(before)

	for i, d := range before {
		last := slices.IndexFunc(later, func(j api.Job) bool {
			match, ok := api.MatchDomain(j.Domains, d.Name, d.Path)
			return ok && (j.Name == job.Name || match.Name == d.Name && match.Path == d.Path)
		})
		if last <= 0 { // [KeepGuards] covers the domains of the current version
			continue
		}

		// The result begins with d, and goes on with the guarded paths below it.
		kept := api.KeepGuards([]api.Domain{d}, later[last].Domains)
		job.Domains[i] = kept[0]
		for _, below := range kept[1:] {
			if !slices.ContainsFunc(job.Domains, func(o api.Domain) bool { return o.Name == below.Name && o.Path == below.Path }) {
				job.Domains = append(job.Domains, below)
			}
		}
		job.AddGuardedPaths(later[last].GuardedPaths())
	}
	return !slices.Equal(job.Domains, before)
}

// KeptGuards is the note for a job that [KeepGuards] has changed. It takes the name of the job.
const KeptGuards = "Job %s keeps the current access rules of its domains. " +
	"To change them, deploy again, or list all of its domains with: orch update %[1]s --domain"
