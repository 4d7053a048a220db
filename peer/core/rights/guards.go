package rights

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// mayUseOptions returns a Forbidden error unless the token may use the external server, password secret and forward-auth service that a
// domain of the job refers to. Options that the token's projects already use are allowed, so that a deploy can keep what an admin has
// set.
func (c *Cluster) mayUseOptions(token api.Token, next *api.Job, d api.Domain) error {
	alreadyUsed := func(matches func(api.Domain) bool) bool {
		return c.usedBy(token, func(j *api.Job) bool { return slices.ContainsFunc(j.Domains, matches) })
	}
	if d.To != "" && !alreadyUsed(func(o api.Domain) bool { return o == d }) {
		return serverForbidden(token, d)
	}
	if d.Auth != "" && !alreadyUsed(func(o api.Domain) bool { return o.Auth == d.Auth }) {
		if err := c.OwnsSecret(token, d.Auth); err != nil {
			return err
		}
	}

	sameAuth := func(o api.Domain) bool { return o.ForwardAuth == d.ForwardAuth && o.AuthPrefix == d.AuthPrefix }
	if d.ForwardAuth == "" || alreadyUsed(sameAuth) || c.mayUseAuthService(token, next, d) {
		return nil
	}

	name, _, _ := d.AuthService()
	return api.Errorf(api.Forbidden, "job %s shares no network with service %s, so token %s cannot use that service for forward-auth",
		next.Name, name, token.Name).WithHint("ask an admin to set the option; later deploys with this token can keep it")
}

// mayUseAuthService reports whether the job may use the domain's forward-auth service. In an isolated cluster, the service must belong to
// the token's projects, or be reachable over one of the job's networks.
func (c *Cluster) mayUseAuthService(token api.Token, next *api.Job, d api.Domain) bool {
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
		return token.Has(*service) || api.Attachment{Networks: next.Networks()}.Reaches(api.Attachment{Networks: service.Networks()})
	}

	// The service does not exist, but a deploy may be about to create it. Infer its project from its name.
	name, _, _ := d.AuthService()
	_, project, _ := strings.Cut(name, ".")
	return slices.Contains(token.Projects, cmp.Or(project, c.owner(token, name, "-"), projectOf(next)))
}

// keepsServerGuards returns a Forbidden error if an update drops the guards (access rules) of a route whose requests would then go to a
// server outside the cluster. This includes deleting a guarded path, whose requests would fall through to a broader route.
func keepsServerGuards(token api.Token, current, next *api.Job) error {
	domains := next.Spec().Domains
	for _, d := range current.Domains {
		newRoute, _ := api.MatchDomain(domains, d.Name, d.Path)
		if newRoute.To == "" || newRoute.WithGuards(d) == newRoute {
			continue
		}
		if oldRoute, _ := api.MatchDomain(current.Domains, newRoute.Name, newRoute.Path); oldRoute.To != newRoute.To {
			return serverForbidden(token, newRoute)
		}
		return api.Errorf(api.Forbidden, "token %s cannot remove the guard of %s, which routes to a server outside the cluster",
			token.Name, d.Name+d.Path).WithHint("ask an admin to make this change")
	}
	return nil
}

// serverForbidden returns the error for a token that adds or changes a route to a server outside the cluster.
func serverForbidden(token api.Token, d api.Domain) error {
	return api.Errorf(api.Forbidden, "token %s cannot route %s to a server outside the cluster", token.Name, d.Name+d.Path).
		WithHint("ask an admin to add the domain with to=; later deploys with this token can keep it unchanged")
}
