package record

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// DomainTarget picks the open port of a task that receives a domain's requests, or returns 0 if there is none. For a domain without an
// explicit port, it prefers port 80, then the previously used port ([Assignment.DomainPort], or 0), and then the lowest open port.
func DomainTarget(domain api.Domain, previousPort int, open []int) int {
	if len(open) == 0 {
		return 0
	}
	if domain.Port != 0 {
		if slices.Contains(open, domain.Port) {
			return domain.Port
		}
		return 0
	}

	if slices.Contains(open, api.HTTPPort) {
		return api.HTTPPort
	}
	if slices.Contains(open, previousPort) {
		return previousPort
	}
	return slices.Min(open)
}

// HasPortlessDomain reports whether the spec has a domain that routes to its tasks without an explicit port.
func HasPortlessDomain(spec *api.Job) bool {
	return slices.ContainsFunc(spec.Domains, func(d api.Domain) bool { return d.Port == 0 && d.ReachesTasks() })
}

// KeepDomainPort records in DomainPort which of an instance's open ports serves the domains that have no explicit port. It clears the
// field if the spec has no such domain.
func (a *Assignment) KeepDomainPort(spec *api.Job, openPorts string) {
	if HasPortlessDomain(spec) {
		a.DomainPort = DomainTarget(api.Domain{}, a.DomainPort, ParsePorts(openPorts))
	} else {
		a.DomainPort = 0
	}
}

// RequireDomains keeps domains reachable while a task is replaced. For each domain that the old container serves, it
// records in RequiredDomainPorts the port that the new container must open first.
func (a *Assignment) RequireDomains(job *Job, oldSpec *api.Job, oldPorts string) {
	served := servedRoutes(oldSpec, ParsePorts(oldPorts))

	var ports []uint16
	for _, domain := range job.Spec.Domains {
		if !domain.ReachesTasks() || !served[domain.Name+domain.Path] {
			continue
		}
		if port := a.requiredPortFor(job, domain); port != 0 {
			ports = append(ports, uint16(port))
		}
	}
	a.RequiredDomainPorts = formatPorts(ports)
}

// servedRoutes returns which of the spec's domains a task with the given open ports serves, keyed by name and path.
func servedRoutes(spec *api.Job, open []int) map[string]bool {
	const noPreviousPort = 0

	served := map[string]bool{}
	for _, domain := range spec.Domains {
		hasOpenPort := DomainTarget(domain, noPreviousPort, open) != 0
		served[domain.Name+domain.Path] = domain.ReachesTasks() && hasOpenPort
	}
	return served
}

// requiredPortFor returns the port that the task must open for a domain, or 0 if no particular port is required.
func (a *Assignment) requiredPortFor(job *Job, domain api.Domain) int {
	if domain.Port != 0 {
		return domain.Port
	}
	if job.Rollback != nil {
		return 0 // a rollback does not have to listen on the port that the failed version used
	}
	return a.DomainPort
}

// MissingDomain returns a domain whose required port the task has not opened yet, with that port filled in. It returns the zero value if
// there is none.
func (a *Assignment) MissingDomain(spec *api.Job) api.Domain {
	if a.RequiredDomainPorts == "" {
		return api.Domain{}
	}

	required := ParsePorts(a.RequiredDomainPorts)
	open := ParsePorts(a.OpenPorts)
	for _, domain := range spec.Domains {
		if !domain.ReachesTasks() {
			continue
		}

		// A domain without an explicit port needs either port 80 or the previously used port.
		if domain.Port == 0 {
			if slices.Contains(open, api.HTTPPort) {
				continue
			}
			domain.Port = a.DomainPort
		}

		if slices.Contains(required, domain.Port) && !slices.Contains(open, domain.Port) {
			return domain
		}
	}
	return api.Domain{}
}

// RequireAuth records in RequiredAuthPorts the forward-auth ports on which the old instance listens. The new task must open them too.
func (a *Assignment) RequireAuth(authPorts []int, oldPorts string) {
	a.RequiredAuthPorts = filterPorts(oldPorts, func(port int) bool { return slices.Contains(authPorts, port) })
}

// MissingAuthPort returns a port of a.RequiredAuthPorts on which the attempt does not listen yet, or 0.
func (a *Assignment) MissingAuthPort() int {
	for _, port := range ParsePorts(a.RequiredAuthPorts) {
		if !slices.Contains(ParsePorts(a.OpenPorts), port) {
			return port
		}
	}
	return 0
}

// DomainPortsOnNode returns the ports named by the job's domains if the container uses the host's network.
// Such a task publishes no ports, so only its domains show where it listens. The job may be nil.
func (j *Job) DomainPortsOnNode(container *runtime.Container) []uint16 {
	if j == nil || len(j.Spec.Domains) == 0 {
		return nil
	}

	spec := j.SpecWithHash(container.Labels.TemplateHash)
	if spec == nil {
		spec = &j.Spec
	}
	usesHostNetwork := spec.Driver == "process" || slices.Contains(spec.HostNamespaces, "network")
	if !usesHostNetwork {
		return nil
	}
	return explicitDomainPorts(spec)
}

// explicitDomainPorts returns the ports that the spec's domains name, except the proxy's own.
func explicitDomainPorts(spec *api.Job) []uint16 {
	var ports []uint16
	for _, domain := range spec.Domains {
		if domain.Port == api.HTTPPort || domain.Port == api.HTTPSPort {
			continue // the proxy would connect to itself
		}
		if domain.Port != 0 {
			ports = append(ports, uint16(domain.Port))
		}
	}
	return ports
}

// Serves reports whether nodes should serve the given domain of the job.
func (j *Job) Serves(domain api.Domain) bool {
	if j.Removed || j.Stopped {
		return false
	}
	if j.ShouldRun() {
		return true
	}

	// A domain that routes to a server outside the cluster is served even if the job has no tasks.
	return domain.To != "" || j.Spec.OnlyRoutes()
}
