package rights

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// mayUseOptions returns a Forbidden error unless the token who may use the server, the secret and the service that d, a domain of next,
// names. Its projects may go on with what an admin has given them.
func (c *Cluster) mayUseOptions(who api.Token, next *api.Job, d api.Domain) error {
	given := func(is func(api.Domain) bool) bool {
		return c.usedBy(who, func(j *api.Job) bool { return slices.ContainsFunc(j.Domains, is) })
	}
	if d.To != "" && !given(func(o api.Domain) bool { return o == d }) {
		return serverForbidden(who, d)
	}
	if d.Auth != "" && !given(func(o api.Domain) bool { return o.Auth == d.Auth }) {
		if err := c.OwnsSecret(who, d.Auth); err != nil {
			return err
		}
	}

	asksAlike := func(o api.Domain) bool { return o.ForwardAuth == d.ForwardAuth && o.AuthPrefix == d.AuthPrefix }
	if d.ForwardAuth == "" || given(asksAlike) || c.mayAsk(who, next, d) {
		return nil
	}

	name, _, _ := d.AuthService()
	return api.Errorf(api.Forbidden, "job %s shares no network with service %s, so token %s cannot use that service for forward-auth",
		next.Name, name, who.Name).WithHint("ask an admin to set the option; later deploys with this token can keep it")
}

// mayAsk reports whether the service in the forward-auth of d is one of the token's own, or one that the tasks of next reach.
func (c *Cluster) mayAsk(who api.Token, next *api.Job, d api.Domain) bool {
	if !c.Isolated {
		return true
	}

	var jobs []*api.Job
	for _, j := range c.Jobs {
		if !j.Gone {
			jobs = append(jobs, j.Versions[0])
		}
	}
	if service := d.AuthJob(next.Project(), jobs); service != nil {
		return who.Has(*service) || api.Attachment{Networks: next.Networks()}.Reaches(api.Attachment{Networks: service.Networks()})
	}

	name, _, _ := d.AuthService() // a deploy may be about to create it
	_, project, _ := strings.Cut(name, ".")
	return slices.Contains(who.Projects, cmp.Or(project, c.owner(who, name, "-"), projectOf(next)))
}

// keepsServerGuards returns a Forbidden error if next drops a guarded domain of was, the job so far, at a name that leads to a
// server outside the cluster. Its requests could then reach that server by a wider path.
func keepsServerGuards(who api.Token, was, next *api.Job) error {
	domains := next.Spec().Domains
	for _, d := range was.Domains {
		now, _ := api.MatchDomain(domains, d.Name, d.Path)
		if now.To == "" || now.WithGuards(d) == now {
			continue
		}
		if before, _ := api.MatchDomain(was.Domains, now.Name, now.Path); before.To != now.To {
			return serverForbidden(who, now)
		}
		return api.Errorf(api.Forbidden, "token %s cannot remove the guard of %s, which routes to a server outside the cluster",
			who.Name, d.Name+d.Path).WithHint("ask an admin to make this change")
	}
	return nil
}

// serverForbidden returns the error for a token that adds or changes d, which leads to a server outside the cluster.
func serverForbidden(who api.Token, d api.Domain) error {
	return api.Errorf(api.Forbidden, "token %s cannot route %s to a server outside the cluster", who.Name, d.Name+d.Path).
		WithHint("ask an admin to add the domain with to=; later deploys with this token can keep it unchanged")
}
