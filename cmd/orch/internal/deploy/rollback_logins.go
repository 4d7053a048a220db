package deploy

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
)

// keepLogins prevents a rollback from stopping a login (forward-auth) service that a remaining domain still needs. The dependencies of the
// login service keep running too.
func (rp *rollbackPlanner) keepLogins(history releaseHistory) {
	jobs := slices.DeleteFunc(slices.Concat(rp.plan.jobsAfter(), rp.plan.others), isStopped)
	uses := jobspec.LoginUses(jobs)

	// A job that is kept may have domains that need another login service, so repeat until nothing changes.
	for {
		stopping := rp.plan.orphans()
		i := slices.IndexFunc(uses, func(u jobspec.LoginUse) bool {
			return slices.Contains(stopping, u.Login) && !slices.Contains(stopping, u.Job)
		})
		if i < 0 {
			return
		}
		rp.keepRunning(uses[i].Login, uses[i].Domain, history)
	}
}

// keepRunning prevents the rollback from stopping the named job and, recursively, its dependencies, because the domain's login needs them.
func (rp *rollbackPlanner) keepRunning(job string, domain api.Domain, history releaseHistory) {
	if !slices.Contains(rp.plan.orphans(), job) {
		return
	}

	// A job listed as disabled is neither written nor stopped.
	rp.plan.Disabled = append(rp.plan.Disabled, job)
	rp.report.Notef("%s keeps running, because the login of %s needs it", job, domain.Name+domain.Path)

	for _, r := range history.later() {
		i := indexOfJob(r.Services, job)
		for _, s := range r.Services {
			if i >= 0 && r.Services[i].Service.DependsOn[s.Service.Name] != "" {
				rp.keepRunning(s.Service.Job, domain, history)
			}
		}
	}
}

// laterJobs returns the job versions that are newer than the rollback's target, in this order: the given current job, all stored jobs of
// the project, and the jobs of each release after the target.
func (rp *rollbackPlanner) laterJobs(current api.Job, history releaseHistory) []api.Job {
	jobs := append([]api.Job{current}, rp.plan.storedJobs()...)
	for _, r := range history.later() {
		for _, s := range r.Services {
			if s.Spec != nil {
				jobs = append(jobs, *s.Spec)
			}
		}
	}
	return jobs
}
