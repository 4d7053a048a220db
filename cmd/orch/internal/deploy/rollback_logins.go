package deploy

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
)

// keepLogins keeps a rollback from stopping a login service that a remaining domain needs, or a service that this depends on.
func (rp *rollbackPlanner) keepLogins(history releaseHistory) {
	jobs := slices.DeleteFunc(slices.Concat(rp.plan.jobsAfter(), rp.plan.others), isStopped)
	uses := jobspec.LoginUses(jobs)

	for {
		stopping := rp.plan.orphans()
		at := slices.IndexFunc(uses, func(u jobspec.LoginUse) bool {
			return slices.Contains(stopping, u.Login) && !slices.Contains(stopping, u.Job)
		})
		if at < 0 {
			return
		}
		rp.keepRunning(uses[at].Login, uses[at].Domain, history)
	}
}

// keepRunning takes the named job and its dependencies off the orphans, for the sake of a domain's login.
func (rp *rollbackPlanner) keepRunning(job string, domain api.Domain, history releaseHistory) {
	if !slices.Contains(rp.plan.orphans(), job) {
		return
	}
	rp.plan.Disabled = append(rp.plan.Disabled, job)
	rp.report.Notef("%s keeps running, because the login of %s needs it", job, domain.Name+domain.Path)

	for _, r := range history.later() {
		at := indexOfJob(r.Services, job)
		for _, s := range r.Services {
			if at >= 0 && r.Services[at].Service.DependsOn[s.Service.Name] != "" {
				rp.keepRunning(s.Service.Job, domain, history)
			}
		}
	}
}

// laterJobs returns now, which is the current version of a job, then the project's jobs, and then those of each release after the target of
// a rollback.
func (rp *rollbackPlanner) laterJobs(now api.Job, history releaseHistory) []api.Job {
	jobs := append([]api.Job{now}, rp.plan.storedJobs()...)
	for _, r := range history.later() {
		for _, s := range r.Services {
			if s.Spec != nil {
				jobs = append(jobs, *s.Spec)
			}
		}
	}
	return jobs
}
