package addresses

import (
	"net/netip"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// YieldAfter is how long a holder keeps an address although it refuses connections. A move cuts all open connections, which is worse than a
// short outage of one port.
const YieldAfter = 30 * time.Second

// Service describes how well a node would serve the clients of a floating address.
type Service struct {
	Known    bool `json:"known,omitempty"`    // false for nodes of earlier releases
	Closed   int  `json:"closed,omitempty"`   // the number of ports at which the node refuses connections
	Updating int  `json:"updating,omitempty"` // how many of these are closed only for an update
	Draining bool `json:"draining,omitempty"`
}

// Failed returns the number of closed ports that no update explains.
func (s Service) Failed() int { return s.Closed - s.Updating }

// ServiceOf counts the ports on which this node currently refuses connections. These are the host ports of global jobs whose local task is
// not serving, plus the unopened ports, which the agent itself failed to open. The isDown callback is needed because task records are not
// updated while a driver is down.
func ServiceOf(w *world.World, unopened int, isDown func(driver string) bool) Service {
	s := Service{Known: true, Closed: unopened}
	for _, j := range w.Index.Jobs {
		if !j.Lifecycle().Global || !j.ShouldRun() {
			continue
		}

		ports := publicPorts(j)
		a := w.Slots(j.Slot(api.NodeIndex(w.Self)))
		switch {
		case a == nil || isDown(j.Spec.Driver):
			s.Closed += ports
		case a.State == api.Running && a.WhyUnhealthy() == nil:
			// The task is serving, so its ports are open.
		case a.State != api.Failed && w.Wants(j, a.Key.Slot) && (!a.IsCurrent(j) || a.Replaces != ""):
			// The task is being replaced, so its ports are closed only temporarily.
			s.Closed += ports
			s.Updating += ports
		default:
			s.Closed += ports
		}
	}
	return s
}

// publicPorts counts the job's host ports that are bound to all addresses of a node.
func publicPorts(j *record.Job) (count int) {
	for _, p := range j.Spec.HostPorts() {
		if ip, err := netip.ParseAddr(p.HostIP); err != nil || ip.IsUnspecified() {
			count++
		}
	}
	return count
}

// A Deference describes whether a node should leave an address to another node that would serve clients better.
type Deference struct {
	AsStandby bool // as a standby, the node lets the others take over first
	AsHolder  bool // as the holder, the node offers the address to the others
}

// DeferenceOf decides whether a node should leave the address to a node with fewer closed ports, given its own service and how long its
// ports have been failing. A standby defers immediately. A holder defers only after YieldAfter, and does not count its ports that are
// closed for an update.
func (all Roles) DeferenceOf(own Service, failedFor time.Duration) (d Deference) {
	allKnown := true
	for _, r := range all {
		if r.State != api.AddressHolds && r.State != api.AddressStandsBy {
			continue
		}

		allKnown = allKnown && r.Service.Known
		if r.Service.Known && !r.Service.Draining {
			d.AsStandby = d.AsStandby || r.Service.Closed < own.Closed
			d.AsHolder = d.AsHolder || r.Service.Closed < own.Failed()
		}
	}

	// A node of an earlier release accepts any offer, whether it can serve or not.
	d.AsHolder = d.AsHolder && allKnown && failedFor >= YieldAfter
	return d
}
