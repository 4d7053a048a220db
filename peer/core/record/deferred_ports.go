package record

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// RequiresPorts reports whether the attempt has to listen on some port for the clients of the old instance.
func (a *Assignment) RequiresPorts() bool {
	return a.RequiredPorts != "" || a.RequiredTargets != "" || a.RequiredAuth != ""
}

// DeferPorts takes the required ports out of the trial of the attempt, and leaves them to its update, which waits without a limit. That is
// for a task that starts after the old one has stopped, and may have to convert data for hours; and for one whose ports may be those of
// sidecars, which follow only a good task. Only domains and ingress ports of spec stay required, and only if keep accepts their target.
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

// OwesPort reports whether the attempt, at a slot of j, has yet to listen on a deferred port.
func (a *Assignment) OwesPort(j *Job) bool {
	return a.PortsDeferred && a.MissingPort(j.SpecFor(a)) != 0
}

// DefersDomainPort reports whether a.DomainPort is one of the deferred ports.
func (a *Assignment) DefersDomainPort() bool {
	return a.PortsDeferred && slices.Contains(ParsePorts(a.RequiredTargets), a.DomainPort)
}

// HoldsUpUpdate reports whether the task runs, and the update of j waits for it: for its trial, or for a deferred port.
func (a *Assignment) HoldsUpUpdate(j *Job) bool {
	return a.Unproven() || a.State == api.Running && a.OwesPort(j)
}
