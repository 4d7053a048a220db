package rights

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// checkDomainOptions returns a Forbidden error unless the token may use the domain's external server, password secret and
// forward-auth service. Options that the token's projects already use are allowed, so that a deploy can keep what an
// admin has set.
func (c *Cluster) checkDomainOptions(token api.Token, next *api.Job, domain api.Domain) error {
	existing := c.domainsOf(token)

	hasExternalServer := domain.To != ""
	if hasExternalServer && !slices.Contains(existing, domain) {
		return externalServerError(token, domain)
	}

	if addsPasswords(existing, domain) {
		if err := c.CheckSecretOwner(token, domain.Auth); err != nil {
			return err
		}
	}

	if addsForwardAuth(existing, domain) && !c.mayUseAuthService(token, next, domain) {
		name, _, _ := domain.AuthService()
		return api.Errorf(api.Forbidden,
			"job %s shares no network with service %s, so token %s is not allowed to use that service for forward-auth",
			next.Name, name, token.Name).WithHint("ask an admin to set the option; later deploys with this token can keep it")
	}
	return nil
}

// domainsOf returns the current domains of all jobs in the token's projects.
func (c *Cluster) domainsOf(token api.Token) []api.Domain {
	var domains []api.Domain
	for _, spec := range c.currentSpecs() {
		if token.Has(*spec) {
			domains = append(domains, spec.Domains...)
		}
	}
	return domains
}

// addsPasswords reports whether the domain has a password secret that none of the existing domains has.
func addsPasswords(existing []api.Domain, domain api.Domain) bool {
	sameSecret := func(other api.Domain) bool { return other.Auth == domain.Auth }
	return domain.Auth != "" && !slices.ContainsFunc(existing, sameSecret)
}

// addsForwardAuth reports whether the domain has forward-auth settings that none of the existing domains has.
func addsForwardAuth(existing []api.Domain, domain api.Domain) bool {
	sameSettings := func(other api.Domain) bool {
		return other.ForwardAuth == domain.ForwardAuth && other.AuthPrefix == domain.AuthPrefix
	}
	return domain.ForwardAuth != "" && !slices.ContainsFunc(existing, sameSettings)
}

// mayUseAuthService reports whether the job may use the domain's forward-auth service. In an isolated cluster, the service must belong to
// the token's projects, or be reachable over one of the job's networks.
func (c *Cluster) mayUseAuthService(token api.Token, next *api.Job, domain api.Domain) bool {
	if !c.Isolated {
		return true
	}

	service := domain.AuthJob(next.Project(), c.currentSpecs())
	if service == nil {
		// The service does not exist, but a deploy may be about to create it.
		name, _, _ := domain.AuthService()
		return slices.Contains(token.Projects, c.inferProject(token, next, name))
	}
	if token.Has(*service) {
		return true
	}

	from := api.Attachment{Networks: next.Networks()}
	to := api.Attachment{Networks: service.Networks()}
	return from.Reaches(to)
}

// inferProject returns the project of a service that the job refers to by name. The name has the form SERVICE.PROJECT
// or PROJECT-SERVICE. Any other name is in the job's own project.
func (c *Cluster) inferProject(token api.Token, job *api.Job, serviceName string) string {
	if _, project, _ := strings.Cut(serviceName, "."); project != "" {
		return project
	}
	if project := c.projectByPrefix(token, serviceName, jobSeparator); project != "" {
		return project
	}
	return projectOf(job)
}

// checkExternalGuardsKept protects servers outside the cluster to which domains are routed. It returns a Forbidden error
// if an update would let a path reach such a server without its current access rules (guards).
func checkExternalGuardsKept(token api.Token, current, next *api.Job) error {
	nextDomains := next.Spec().Domains
	for _, domain := range current.Domains {
		// If the update deletes the path, its requests fall through to a broader route.
		newRoute, _ := api.MatchDomain(nextDomains, domain.Name, domain.Path)
		staysInCluster := newRoute.To == ""
		withOldGuards := newRoute.WithGuards(domain)
		keepsGuards := newRoute == withOldGuards
		if staysInCluster || keepsGuards {
			continue
		}

		// The update is forbidden. If it also changes the server, report that.
		oldRoute, _ := api.MatchDomain(current.Domains, newRoute.Name, newRoute.Path)
		if oldRoute.To != newRoute.To {
			return externalServerError(token, newRoute)
		}
		return api.Errorf(api.Forbidden,
			"token %s is not allowed to remove the access rules of %s, which routes to a server outside the cluster",
			token.Name, domain.Name+domain.Path).WithHint("ask an admin to make this change")
	}
	return nil
}

// externalServerError returns the error for a token that adds or changes a route to a server outside the cluster.
func externalServerError(token api.Token, d api.Domain) error {
	return api.Errorf(api.Forbidden, "token %s is not allowed to route %s to a server outside the cluster", token.Name, d.Name+d.Path).
		WithHint("ask an admin to add the domain with to=; later deploys with this token can keep it unchanged")
}
