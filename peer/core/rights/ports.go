package rights

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// A job that waits for a port gets it, with its traffic, as soon as the holder stops. So ports stay with a stopped job too.

// A portClaim is a port that a job needs. The ports of domains count as ingress ports, since every node opens them.
type portClaim struct {
	api.Port
	forDomains bool
	isStored   bool // the job had the claim before the request
}

func portClaimsOf(job *api.Job) (claims []portClaim) {
	for _, port := range job.Ports {
		claims = append(claims, portClaim{Port: port})
	}
	for _, port := range job.DomainPorts() {
		claims = append(claims, portClaim{Published: port, Mode: api.PortIngress, forDomains: true})
	}
	return claims
}

// checkPorts returns a Forbidden error unless the token may use every port that the next spec adds. The current spec is nil for a new job.
func (c *Cluster) checkPorts(token api.Token, current, next *api.Job) error {
	withDefaults := next.Spec()
	for _, claim := range portClaimsOf(&withDefaults) {
		if current != nil && publishes(current, claim.Port) {
			continue
		}
		if !claim.Ingress() && slices.Contains(c.OwnPorts, claim.Published) {
			return api.Errorf(api.Forbidden, "port %d is reserved for orch, so token %s cannot publish it", claim.Published, token.Name).
				WithHint("choose another port")
		}

		claim.isStored = slices.ContainsFunc(c.History, func(version *api.Job) bool { return publishes(version, claim.Port) })
		if err := c.checkPortClaim(token, claim); err != nil {
			return err
		}
	}
	return nil
}

// publishes reports whether the job publishes the port in the same mode and on the same address.
func publishes(job *api.Job, port api.Port) bool {
	return slices.ContainsFunc(job.Ports, func(other api.Port) bool {
		return other.Collides(port) && other.Mode == port.Mode && other.HostIP == port.HostIP
	})
}

// checkPortClaim returns a Forbidden error if the claim could take traffic from another project.
func (c *Cluster) checkPortClaim(token api.Token, claim portClaim) error {
	servesDomains := func(job *api.Job) bool { return slices.Contains(job.DomainPorts(), claim.Published) }
	if claim.forDomains && slices.ContainsFunc(c.currentSpecs(), servesDomains) {
		return nil // all domains share the port
	}

	for _, job := range c.Jobs {
		if job.Gone || token.Has(*job.current()) {
			continue
		}
		if use := claim.conflictWith(job); use != "" {
			return api.Errorf(api.Forbidden, "job %s already %s port %d, and token %s is limited to %s",
				job.current().Name, use, claim.Published, token.Name, projects(token)).
				WithHint("choose another port, or ask an admin to make this change")
		}
	}
	return nil
}

// conflictWith returns a phrase for how the job uses the claimed port, or "" if the token may have the port anyway.
func (claim portClaim) conflictWith(job Job) string {
	// Browsers try HTTPS even for a domain that has only HTTP.
	if !claim.Ingress() && len(job.current().Domains) > 0 && claim.Collides(api.Port{Published: api.HTTPSPort}) {
		return "serves a domain, which reserves"
	}

	for _, held := range portClaimsOf(job.current()) {
		switch {
		case !held.Collides(claim.Port):
		case !held.Ingress() && !claim.Ingress(): // the jobs can run on different nodes, which package change checks
		case held.Ingress() && claim.Ingress() && job.Runs: // refused for all users, with another error
		case held.forDomains:
			return "serves a domain, which reserves"
		case claim.isStored && !job.Runs: // two stopped jobs must not block each other
		case held.Ingress():
			return "publishes ingress"
		default:
			return "publishes host"
		}
	}
	return ""
}
