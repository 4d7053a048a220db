package deploy

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/domains"
)

// keepAuthServices prevents a rollback from stopping a service that authenticates the requests of a domain (forward-auth).
// The dependencies of that service keep running too.
func (rp *rollbackPlanner) keepAuthServices(history releaseHistory) {
	allJobs := slices.Concat(rp.plan.jobsAfter(), rp.plan.otherJobs)
	activeJobs := slices.DeleteFunc(allJobs, isStopped)
	uses := domains.LoginUses(activeJobs)

	// A job that is kept may have domains that need another such service, so repeat until nothing changes.
	for {
		use, found := firstBrokenLogin(uses, rp.plan.orphans())
		if !found {
			return
		}
		rp.keepRunning(use.Login, use.Domain, history)
	}
}

// firstBrokenLogin returns the first use of a login service that is about to stop by a job that keeps running.
func firstBrokenLogin(uses []domains.LoginUse, stopping []string) (domains.LoginUse, bool) {
	for _, use := range uses {
		if slices.Contains(stopping, use.Login) && !slices.Contains(stopping, use.Job) {
			return use, true
		}
	}
	return domains.LoginUse{}, false
}

// keepRunning exempts a job and its dependencies from being stopped by the rollback. The domain needs the job for
// authentication, and is named in the message to the user.
func (rp *rollbackPlanner) keepRunning(job string, domain api.Domain, history releaseHistory) {
	if !slices.Contains(rp.plan.orphans(), job) {
		return // the rollback would not stop this job
	}

	// A job listed as disabled is neither written nor stopped.
	rp.plan.Disabled = append(rp.plan.Disabled, job)
	rp.report.Notef("%s keeps running, because domain %s needs it for authentication", job, domain.Name+domain.Path)

	for _, release := range history.later() {
		for _, dependency := range dependenciesIn(release, job) {
			rp.keepRunning(dependency, domain, history)
		}
	}
}

// dependenciesIn returns the names of the jobs on which the named job directly depends in the release.
func dependenciesIn(release api.ProjectRelease, job string) []string {
	dependent, found := findService(release.Services, job)
	if !found {
		return nil
	}

	var jobs []string
	for _, s := range release.Services {
		if dependent.Service.DependsOn[s.Service.Name] != "" {
			jobs = append(jobs, s.Service.Job)
		}
	}
	return jobs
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
