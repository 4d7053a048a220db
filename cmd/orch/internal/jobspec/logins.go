package jobspec

import (
	"cmp"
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
