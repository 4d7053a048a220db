package record

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// DomainTarget picks the open port of a task that receives a domain's requests, or returns 0 if there is none. For a domain without an
// explicit port, it prefers port 80, then the previously used port ([Assignment.DomainPort], or 0), and then the lowest open port.
func DomainTarget(d api.Domain, previousPort int, open []int) int {
	want := cmp.Or(d.Port, api.HTTPPort)
	switch {
	case slices.Contains(open, want):
		return want
	case d.Port != 0 || len(open) == 0:
		return 0
	case slices.Contains(open, previousPort):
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

// RequireDomains records in RequiredTargets the ports that a new task must open before it replaces the old instance. These are the ports
// of all the job's domains that the old instance serves, judging by its spec and its open ports.
func (a *Assignment) RequireDomains(j *Job, oldSpec *api.Job, oldPorts string) {
	open := ParsePorts(oldPorts)
	served := map[string]bool{}
	for _, d := range oldSpec.Domains {
		served[d.Name+d.Path] = d.ReachesTasks() && DomainTarget(d, 0, open) != 0
	}

	var ports []uint16
	for _, d := range j.Spec.Domains {
		port := d.Port

		// A rollback does not have to listen on the port that the failed version used.
		if port == 0 && j.Rollback == nil {
			port = a.DomainPort
		}
		if port != 0 && d.ReachesTasks() && served[d.Name+d.Path] {
			ports = append(ports, uint16(port))
		}
	}
	a.RequiredTargets = formatPorts(ports)
}

// MissingDomain returns a domain whose required port the task has not opened yet, with that port filled in. It returns the zero value if
// there is none.
func (a *Assignment) MissingDomain(spec *api.Job) api.Domain {
	if a.RequiredTargets == "" {
		return api.Domain{}
	}

	required, open := ParsePorts(a.RequiredTargets), ParsePorts(a.Listens)
	for _, d := range spec.Domains {
		// For a domain without an explicit port, port 80 is always enough. Otherwise the previously used port is needed.
		if d.Port == 0 && !slices.Contains(open, api.HTTPPort) {
			d.Port = a.DomainPort
		}
		if d.ReachesTasks() && slices.Contains(required, d.Port) && !slices.Contains(open, d.Port) {
			return d
		}
	}
	return api.Domain{}
}

// RequireAuth records in RequiredAuth the forward-auth ports on which the old instance listens. The new task must open them too.
func (a *Assignment) RequireAuth(authPorts []int, oldPorts string) {
	a.RequiredAuth = filterPorts(oldPorts, func(port int) bool { return slices.Contains(authPorts, port) })
}

// MissingAuthPort returns a port of a.RequiredAuth on which the attempt does not listen yet, or 0.
func (a *Assignment) MissingAuthPort() int {
	for _, port := range ParsePorts(a.RequiredAuth) {
		if !slices.Contains(ParsePorts(a.Listens), port) {
			return port
		}
	}
	return 0
}

// DomainPortsOnNode returns the ports named by the job's domains if the container uses the host's network. Such a task publishes no
// ports, so only its domains show where it listens. Ports 80 and 443 are omitted, because the proxy would connect to itself. The job may
// be nil.
func (j *Job) DomainPortsOnNode(c *runtime.Container) (ports []uint16) {
	if j == nil || len(j.Spec.Domains) == 0 {
		return nil
	}

	spec := cmp.Or(j.SpecOf(c.Labels.TemplateHash), &j.Spec)
	if spec.Driver != "process" && !slices.Contains(spec.HostNamespaces, "network") {
		return nil
	}

	for _, d := range spec.Domains {
		if d.Port != 0 && d.Port != api.HTTPPort && d.Port != api.HTTPSPort {
			ports = append(ports, uint16(d.Port))
		}
	}
	return ports
}

// Serves reports whether nodes should serve the given domain of the job. A domain that routes to a server outside the cluster is served
// even if the job has no tasks.
func (j *Job) Serves(d api.Domain) bool {
	return j.ShouldRun() || !j.Removed && !j.Stopped && (d.To != "" || j.Spec.OnlyRoutes())
}
