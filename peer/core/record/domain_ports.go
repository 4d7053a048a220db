package record

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// DomainTarget returns which of the open ports of a task takes the requests of d, or 0 if none does. For a domain without a port that is
// port 80, else kept, else the lowest. Kept is an [Assignment.DomainPort], or 0.
func DomainTarget(d api.Domain, kept int, open []int) int {
	want := cmp.Or(d.Port, api.HTTPPort)
	switch {
	case slices.Contains(open, want):
		return want
	case d.Port != 0 || len(open) == 0:
		return 0
	case slices.Contains(open, kept):
		return kept
	}
	return slices.Min(open)
}

// HasPortlessDomain reports whether spec has a domain that leads to its tasks, and names no port.
func HasPortlessDomain(spec *api.Job) bool {
	return slices.ContainsFunc(spec.Domains, func(d api.Domain) bool { return d.Port == 0 && d.ReachesTasks() })
}

// KeepDomainPort sets a.DomainPort to the port at which an instance of spec with those open ports serves its domains without a port.
func (a *Assignment) KeepDomainPort(spec *api.Job, listens string) {
	if HasPortlessDomain(spec) {
		a.DomainPort = DomainTarget(api.Domain{}, a.DomainPort, ParsePorts(listens))
	} else {
		a.DomainPort = 0
	}
}

// RequireDomains sets a.RequiredTargets for a new attempt at a slot of j: to the ports of those domains of j that the old instance serves.
// That runs the version before, and has those open ports.
func (a *Assignment) RequireDomains(j *Job, before *api.Job, listens string) {
	open := ParsePorts(listens)
	served := map[string]bool{}
	for _, d := range before.Domains {
		served[d.Name+d.Path] = d.ReachesTasks() && DomainTarget(d, 0, open) != 0
	}
	var ports []uint16
	for _, d := range j.Spec.Domains {
		port := d.Port
		if port == 0 && j.Rollback == nil { // the port of a version that has failed does not bind the one before
			port = a.DomainPort
		}
		if port != 0 && d.ReachesTasks() && served[d.Name+d.Path] {
			ports = append(ports, uint16(port))
		}
	}
	a.RequiredTargets = formatPorts(ports)
}

// MissingDomain returns a domain of spec that the attempt has to serve and does not yet, with the port that it needs filled in. It returns
// the zero value if there is none.
func (a *Assignment) MissingDomain(spec *api.Job) api.Domain {
	if a.RequiredTargets == "" {
		return api.Domain{}
	}
	required, open := ParsePorts(a.RequiredTargets), ParsePorts(a.Listens)
	for _, d := range spec.Domains {
		if d.Port == 0 && !slices.Contains(open, api.HTTPPort) {
			d.Port = a.DomainPort
		}
		if d.ReachesTasks() && slices.Contains(required, d.Port) && !slices.Contains(open, d.Port) {
			return d
		}
	}
	return api.Domain{}
}

// RequireAuth sets a.RequiredAuth to those of the ports for forward-auth that are among the open ports of the old instance.
func (a *Assignment) RequireAuth(ports []int, listens string) {
	a.RequiredAuth = filterPorts(listens, func(port int) bool { return slices.Contains(ports, port) })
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

// DomainPortsOnNode returns the ports that the domains of j name, if its container c is in the network of its node. Such a task publishes
// nothing, so only they say where it listens. Ports 80 and 443 are left out, since the proxy would reach itself there. The job may be nil.
func (j *Job) DomainPortsOnNode(c *runtime.Container) (ports []uint16) {
	if j == nil || len(j.Spec.Domains) == 0 {
		return nil
	}
	runs := cmp.Or(j.SpecOf(c.Labels.TemplateHash), &j.Spec)
	if runs.Driver != "process" && !slices.Contains(runs.HostNamespaces, "network") {
		return nil
	}
	for _, d := range runs.Domains {
		if d.Port != 0 && d.Port != api.HTTPPort && d.Port != api.HTTPSPort {
			ports = append(ports, uint16(d.Port))
		}
	}
	return ports
}

// Serves reports whether the nodes should serve the domain d of j. One that leads to a server outside the cluster needs no task.
func (j *Job) Serves(d api.Domain) bool {
	return j.ShouldRun() || !j.Removed && !j.Stopped && (d.To != "" || j.Spec.OnlyRoutes())
}
