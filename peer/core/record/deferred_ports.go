package record

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// RequiresPorts reports whether the attempt has to listen on some port for the clients of the old instance.
func (a *Assignment) RequiresPorts() bool {
	return a.RequiredPorts != "" || a.RequiredTargets != "" || a.RequiredAuth != ""
}

// DeferPorts lets the task become good before it listens on its required ports. The rolling update waits for those ports instead, without
// a timeout. Only domain and ingress ports remain required, and only if the filter accepts their container port.
//
// Two kinds of task need this. One starts after its predecessor has stopped, and may spend hours converting data. The other has sidecars,
// which may own the ports and start only once the task is good.
func (a *Assignment) DeferPorts(spec *api.Job, keep func(target int) bool) {
	var published []uint16
	required := ParsePorts(a.RequiredPorts)
	for _, p := range spec.Ports {
		if p.Ingress() && IsTCP(p) && slices.Contains(required, p.Published) && keep(TargetOf(p)) {
			published = append(published, uint16(p.Published))
		}
	}

	a.RequiredPorts = formatPorts(published)
	a.RequiredTargets = filterPorts(a.RequiredTargets, keep)
	a.RequiredAuth = filterPorts(a.RequiredAuth, keep)
	a.PortsDeferred = a.RequiresPorts()
}

// AwaitsRequiredPort reports whether the task has yet to listen on a port that its update waits for. See [Assignment.DeferPorts].
func (a *Assignment) AwaitsRequiredPort(j *Job) bool {
	return a.PortsDeferred && a.MissingPort(j.SpecFor(a)) != 0
}

// DefersDomainPort reports whether a.DomainPort is one of the deferred ports.
func (a *Assignment) DefersDomainPort() bool {
	return a.PortsDeferred && slices.Contains(ParsePorts(a.RequiredTargets), a.DomainPort)
}

// HoldsUpUpdate reports whether the job's rolling update is waiting for this running task, either to finish its monitoring period or to
// open a required port.
func (a *Assignment) HoldsUpUpdate(j *Job) bool {
	return a.Unproven() || a.State == api.Running && a.AwaitsRequiredPort(j)
}
