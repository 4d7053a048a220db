package domains

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// A LoginUse is a domain whose forward-auth names a login service.
type LoginUse struct {
	Job    string // the job with the domain
	Domain api.Domain
	Login  string // the job of the login service
	Port   int
}

// LoginUses returns the domains of jobs whose login services are among the same jobs.
func LoginUses(jobs []api.Job) (uses []LoginUse) {
	var all []*api.Job
	for i := range jobs {
		all = append(all, &jobs[i])
	}
	slices.SortFunc(all, func(a, b *api.Job) int { return cmp.Compare(a.Name, b.Name) }) // as nodes do, in case two have one alias

	for _, j := range all {
		for _, d := range j.Domains {
			if login := d.AuthJob(j.Project(), all); login != nil {
				_, port, _ := d.AuthService()
				uses = append(uses, LoginUse{Job: j.Name, Domain: d, Login: login.Name, Port: port})
			}
		}
	}
	return uses
}

// HasLogin reports whether uses has a login service for a domain of the named job.
func HasLogin(uses []LoginUse, job string, domain api.Domain) bool {
	return slices.ContainsFunc(uses, func(use LoginUse) bool { return use.Job == job && use.Domain == domain })
}

// HasNoTasks reports whether the job is a service that is scaled to zero, and so serves nothing.
func HasNoTasks(job api.Job) bool {
	return job.Type == api.ServiceJob && job.Replicas == 0 && !job.OnlyRoutes()
}

// LostLogins compares the running jobs of two states of the cluster. It returns the domains that remain, but lose their login service.
func LostLogins(before, after []api.Job) (lost []LoginUse) {
	served := LoginUses(after) // another job may have taken over the name of the service
	for _, use := range LoginUses(before) {
		remains := slices.ContainsFunc(after, func(j api.Job) bool { return j.Name == use.Job && slices.Contains(j.Domains, use.Domain) })
		if remains && !HasLogin(served, use.Job, use.Domain) {
			lost = append(lost, use)
		}
	}
	return lost
}

// DescribeLoss returns the warning for a result of [LostLogins].
func (u LoginUse) DescribeLoss() string {
	return fmt.Sprintf("domain %s now rejects all requests, because its login service %s is not running",
		u.Domain.Name+u.Domain.Path, u.Login)
}

// MissingLogins warns of each domain of the job whose forward-auth matches no login service in uses.
func MissingLogins(job api.Job, uses []LoginUse) (warnings []api.Warning) {
	for _, domain := range job.Domains {
		if domain.ForwardAuth != "" && !HasLogin(uses, job.Name, domain) {
			path := domain.Name + domain.Path
			detail := fmt.Sprintf("%s will reject all requests: no service matches forward-auth=%s", path, domain.ForwardAuth)
			warnings = append(warnings, api.Warning{Code: api.WarnLoginMissing, Subject: path, Detail: detail})
		}
	}
	return warnings
}
