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

// ServiceOf returns the service of this node. It counts the host ports of global jobs, and adds unopened, the number of ports that the
// agent itself cannot open. Records do not change while a driver is down, so isDown has to report that.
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
		case a.State != api.Failed && w.Wants(j, a.Key.Slot) && (!a.IsCurrent(j) || a.Replaces != ""):
			s.Closed += ports
			s.Updating += ports
		default:
			s.Closed += ports
		}
	}
	return s
}

// publicPorts counts the host ports of j that are open on all addresses of a node.
func publicPorts(j *record.Job) (count int) {
	for _, p := range j.Spec.HostPorts() {
		if ip, err := netip.ParseAddr(p.HostIP); err != nil || ip.IsUnspecified() {
			count++
		}
	}
	return count
}

// A Deference says when a node leaves an address to one that serves it better.
type Deference struct {
	AsStandby bool // it lets the others take over first
	AsHolder  bool // it offers the address
}

// DeferenceOf returns the deference of a node with the service own, which has had failed ports for failedFor.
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
