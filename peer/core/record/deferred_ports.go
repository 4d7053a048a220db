package record

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// RequiresPorts reports whether the attempt has to listen on some port for the clients of the old instance.
func (a *Assignment) RequiresPorts() bool {
	return a.RequiredPorts != "" || a.RequiredDomainPorts != "" || a.RequiredAuthPorts != ""
}

// DeferPorts lets the task become good before it listens on its required ports. The rolling update waits for the
// ports instead, without a timeout. A port remains required only if keep accepts its number in the container.
//
// A task needs this if it starts after its predecessor has stopped, since it may spend hours converting data. So does
// a task with sidecars, which may own the ports and start only once the task is good.
func (a *Assignment) DeferPorts(spec *api.Job, keep func(target int) bool) {
	// Of the published ports, only ingress ports remain required.
	a.RequiredPorts = a.requiredIngressPorts(spec, keep)
	a.RequiredDomainPorts = filterPorts(a.RequiredDomainPorts, keep)
	a.RequiredAuthPorts = filterPorts(a.RequiredAuthPorts, keep)
	a.PortsDeferred = a.RequiresPorts()
}

// requiredIngressPorts lists the TCP ingress ports in RequiredPorts whose container port passes the filter.
func (a *Assignment) requiredIngressPorts(spec *api.Job, keep func(target int) bool) string {
	required := ParsePorts(a.RequiredPorts)

	var kept []uint16
	for _, port := range spec.Ports {
		if !port.Ingress() || !IsTCP(port) {
			continue
		}
		if slices.Contains(required, port.Published) && keep(ContainerPortOf(port)) {
			kept = append(kept, uint16(port.Published))
		}
	}
	return formatPorts(kept)
}

// AwaitsRequiredPort reports whether the task has yet to listen on a port that its update waits for. See [Assignment.DeferPorts].
func (a *Assignment) AwaitsRequiredPort(j *Job) bool {
	return a.PortsDeferred && a.MissingPort(j.SpecOfTask(a)) != 0
}

// DefersDomainPort reports whether a.DomainPort is one of the deferred ports.
func (a *Assignment) DefersDomainPort() bool {
	return a.PortsDeferred && slices.Contains(ParsePorts(a.RequiredDomainPorts), a.DomainPort)
}

// BlocksUpdate reports whether the job's rolling update is waiting for this running task, either to finish its monitoring period or to
// open a required port.
func (a *Assignment) BlocksUpdate(job *Job) bool {
	if a.State != api.Running {
		return false
	}
	return a.InMonitorPeriod() || a.AwaitsRequiredPort(job)
}
