package deploy

import (
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
)

// noteFormerAuthPorts sets [api.LabelFormerAuthPorts] for each login service whose port changes in the plan's domains. The label stays in
// later deploys, so that these find the service unchanged.
func (d *command) noteFormerAuthPorts() {
	before := jobspec.LoginUses(d.storedJobs())
	after := jobspec.LoginUses(d.jobsAfter())

	for i := range d.plan.Services {
		job := &d.plan.Services[i].Job
		current := authPorts(after, job.Name)
		former := slices.Concat(authPorts(before, job.Name), strings.Fields(d.jobs[job.Name].Labels[api.LabelFormerAuthPorts]))
		former = slices.DeleteFunc(former, func(port string) bool { return slices.Contains(current, port) })
		if len(former) > 0 {
			slices.Sort(former)
			job.Labels[api.LabelFormerAuthPorts] = strings.Join(slices.Compact(former), " ")
		}
	}
}

func authPorts(uses []jobspec.LoginUse, login string) (ports []string) {
	for _, use := range uses {
		if use.Login == login {
			ports = append(ports, strconv.Itoa(use.Port))
		}
	}
	return ports
}

// jobsAfter returns the project's jobs as they will be once the plan is written.
func (d *command) jobsAfter() []api.Job {
	untouched := slices.DeleteFunc(d.storedJobs(), func(j api.Job) bool { return d.plan.Has(j.Name) })
	return append(untouched, d.plan.Jobs()...)
}

// warnOfAccess warns of the paths that the plan opens, and of those that it locks. It does so before the first write, since the command may
// be interrupted afterwards.
func (d *command) warnOfAccess() {
	orphans := d.orphans()
	after := slices.DeleteFunc(d.jobsAfter(), func(j api.Job) bool { return d.prune && slices.Contains(orphans, j.Name) })
	after = append(after, d.others...)
	for _, lost := range jobview.LostGuards(slices.Concat(d.storedJobs(), d.others), after) {
		d.say("warning: with this deploy, %s is no longer guarded by %s", lost.Path, lost.Guards)
	}

	uses := jobspec.LoginUses(after)
	for _, job := range d.plan.Jobs() {
		for _, domain := range job.Domains {
			hasLogin := slices.ContainsFunc(uses, func(u jobspec.LoginUse) bool { return u.Job == job.Name && u.Domain == domain })
			if domain.ForwardAuth != "" && !hasLogin {
				d.say("warning: %s will reject all requests: no service matches forward-auth=%s", domain.Name+domain.Path, domain.ForwardAuth)
			}
		}
	}
}

// keepLogins keeps a rollback from stopping a login service that a remaining domain needs, or a service that this depends on.
func (d *command) keepLogins(history releaseHistory) {
	jobs := slices.DeleteFunc(slices.Concat(d.jobsAfter(), d.others), isStopped)
	uses := jobspec.LoginUses(jobs)

	for {
		stopping := d.orphans()
		at := slices.IndexFunc(uses, func(u jobspec.LoginUse) bool {
			return slices.Contains(stopping, u.Login) && !slices.Contains(stopping, u.Job)
		})
		if at < 0 {
			return
		}
		d.keepRunning(uses[at].Login, uses[at].Domain, history)
	}
}

// keepRunning takes the named job and its dependencies off the orphans, for the sake of a domain's login.
func (d *command) keepRunning(job string, domain api.Domain, history releaseHistory) {
	if !slices.Contains(d.orphans(), job) {
		return
	}
	d.plan.Disabled = append(d.plan.Disabled, job)
	d.say("%s keeps running, because the login of %s needs it", job, domain.Name+domain.Path)

	for _, r := range history.later() {
		at := indexOfJob(r.Services, job)
		for _, s := range r.Services {
			if at >= 0 && r.Services[at].Service.DependsOn[s.Service.Name] != "" {
				d.keepRunning(s.Service.Job, domain, history)
			}
		}
	}
}

// laterJobs returns now, which is the current version of a job, then the project's jobs, and then those of each release after the target of
// a rollback.
func (d *command) laterJobs(now api.Job, history releaseHistory) []api.Job {
	jobs := append([]api.Job{now}, d.storedJobs()...)
	for _, r := range history.later() {
		for _, s := range r.Services {
			if s.Spec != nil {
				jobs = append(jobs, *s.Spec)
			}
		}
	}
	return jobs
}
