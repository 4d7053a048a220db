package mesh

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// An endpoint is an address at which the mesh listens for connections, datagrams or DNS queries.
type endpoint struct {
	kind endpointKind
	at   netip.AddrPort
}

type endpointKind int

const (
	localPort   endpointKind = iota // a TCP port on the node's loopback, for programs without a container
	ingressPort                     // a TCP port that every node has for a service
	serviceTCP                      // a TCP port in the network of the tasks
	serviceUDP                      // a UDP port in the network of the tasks
	dnsPort                         // a project's DNS server in the network of the tasks
)

// onNode reports whether p is on the node itself, and not in the network of the tasks.
func (p endpoint) onNode() bool { return p.kind == localPort || p.kind == ingressPort }

// dnsAt returns the endpoint of the DNS server with that address.
func dnsAt(address netip.Addr) endpoint { return endpoint{dnsPort, netip.AddrPortFrom(address, 53)} }

// loopback is the address at which programs without a container reach services.
var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// A target is where an endpoint leads. One of project, job and need is set.
type target struct {
	project     string  // the DNS server of this project
	job         string  // a service
	slot        string  // with job: the only task of it that is meant, such as "db.0" or "db.0/ready"
	need        nameKey // a service as programs on the node name it
	port        int     // of the service; 0 is the lowest that it has
	proxyHeader bool    // whether the service wants the PROXY protocol there
	domains     bool    // the port is for the domains, and job is one that has some
}

// A plan is an immutable snapshot of the mesh's routing: the names that it resolves, their addresses, and the
// endpoints at which it listens.
type plan struct {
	directory
	hosts     directory             // the names that count only where no DNS server outside the cluster knows them
	addresses map[string]netip.Addr // by job
	tasks     map[string]netip.Addr // of the tasks that were asked for, such as "db.0"; not valid if all are in use
	endpoints map[endpoint]target

	roster    Roster
	instances map[string]api.ServiceTask // by slot: the attempt to which the task's address leads
}

// newPlan works out where to listen. Services get a listener for each port on which one of their ready
// tasks listens, so that clients of other ports are refused, as they would be by the task. Ports of
// all nodes, and those for programs on the node, are open whether or not somebody serves them.
//
// The work grows with the endpoints. A service that no local task has looked up costs nothing,
// unless it has an ingress port.
func newPlan(t *table, b *addressBook, publishOn netip.Addr, now time.Time) *plan {
	p := &plan{
		t.withRecentPorts(now), t.hosts, map[string]netip.Addr{}, map[string]netip.Addr{},
		make(map[endpoint]target, len(b.Services)+t.ingress.Len()), t.roster, map[string]api.ServiceTask{},
	}
	for project, e := range b.Projects {
		if e.Address.IsValid() && e.inUse(now) {
			p.endpoints[dnsAt(e.Address)] = target{project: project}
		}
	}
	for owner, e := range b.Locals {
		if e.Port != 0 && e.inUse(now) {
			p.endpoints[endpoint{localPort, netip.AddrPortFrom(loopback, e.Port)}] = target{need: parseNameKey(owner)}
		}
	}
	for job, e := range b.Services {
		if s := p.jobs.Get(job); s != nil && e.Address.IsValid() {
			p.addresses[s.Job] = e.Address
			for _, port := range s.Ports {
				p.endpoints[endpoint{serviceTCP, netip.AddrPortFrom(e.Address, uint16(port))}] = target{job: s.Job, port: port}
			}
			for _, port := range s.UDPPorts {
				p.endpoints[endpoint{serviceUDP, netip.AddrPortFrom(e.Address, uint16(port))}] = target{job: s.Job, port: port}
			}
		}
	}
	p.addTasks(b, now)
	for job, ports := range t.ingress.All() {
		for _, port := range ports {
			p.endpoints[ingressAt(port, publishOn)] = target{job: job, port: port.Target, proxyHeader: port.ProxyProtocol}
		}
	}
	return p
}

// addDomainPorts adds the ports for domains, unless they are ingress ports.
func (p *plan) addDomainPorts(ports map[int]string, publishOn netip.Addr) {
	for port, job := range ports {
		at := ingressAt(api.Port{Published: port}, publishOn)
		if !p.overlapsIngress(at.at) {
			p.endpoints[at] = target{job: job, domains: true}
		}
	}
}

// overlapsIngress reports whether an ingress port of p needs the port at, on one or all of its addresses.
func (p *plan) overlapsIngress(at netip.AddrPort) bool {
	asPort := func(at netip.AddrPort) api.Port {
		return api.Port{HostIP: at.Addr().String(), Published: int(at.Port())}
	}
	for other := range p.endpoints {
		if other.kind == ingressPort && other.at.Port() == at.Port() && asPort(other.at).Collides(asPort(at)) {
			return true
		}
	}
	return false
}

// service returns the service behind t and its port, or why there is none.
func (p *plan) service(t target) (*api.NamedService, int, error) {
	s := p.jobs.Get(t.job)
	if t.need != (nameKey{}) {
		s = p.find(Task{Project: t.need.project}, t.need.name)
	}
	switch {
	case s == nil && t.job == "":
		return nil, 0, fmt.Errorf("service %s not found in project %s", t.need.name, t.need.project)
	case s == nil:
		return nil, 0, fmt.Errorf("the job %s was removed", t.job)
	case t.slot != "":
		return p.filterSlot(s, t.slot), t.port, nil
	case t.port == 0 && len(s.Ports) > 0:
		return s, s.Ports[0], nil
	}
	return s, t.port, nil
}

// nameOf returns what messages call t, a destination of connections: the job that serves it, or else its full name in DNS.
func (p *plan) nameOf(t target) string {
	switch {
	case t.job != "":
		return t.job
	case t.project != "":
		return "DNS of the project " + t.project
	}
	if s := p.find(Task{Project: t.need.project}, t.need.name); s != nil {
		return s.Job
	}
	return t.need.name + "." + t.need.project
}
