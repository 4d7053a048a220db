package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// anyAddress are the ways to write that a port is open on all addresses.
var anyAddress = []string{"", "0.0.0.0", "::"}

// ports publishes the ports of the service: on every machine, where that is possible.
func (p part) ports() {
	var local []string // those that are open on one machine only
	var first []string // the path of the first of them
	for i, c := range p.Ports {
		at := p.at("ports", fmt.Sprint(i))
		port := p.portOf(c)
		published, err := p.choosePort(c.Published, port.Protocol)
		switch {
		case p.NetworkMode == "host":
			p.warn(at, "ignored: with network_mode host, the service listens directly on the host's ports")
			continue
		case c.Published == "" && p.portTaken(port.Target, port.Protocol):
			p.warn(at, "not published: port %d is already in use; choose a published port, such as 8080:%d", c.Target, c.Target)
			continue
		case c.Published == "":
			published = port.Target // Docker takes any that is free, which nobody could find on many machines
		case err != nil:
			p.refuse(at, "%q is not a port", c.Published)
			continue
		case strings.Contains(c.Published, "-"):
			p.warn(at, "using port %d from the range %s", published, c.Published)
		}
		port.Published = published
		if slices.Contains(p.job.Ports, port) { // on all addresses, first of IPv4 and then of IPv6
			continue
		}
		if port.HostIP != "" && !port.Ingress() || port.Protocol != "tcp" && p.job.Type == api.ServiceJob {
			if len(local) == 0 {
				first = at
			}
			local = append(local, port.HostPort()+"/"+port.Protocol)
		}
		p.job.Ports = append(p.job.Ports, port)
	}
	if more := len(local) - 3; more > 1 {
		local = append(local[:3], fmt.Sprintf("%d others", more))
	}
	if len(local) > 0 {
		p.warn(first, "published only on the node that runs the task: %s", strings.Join(local, ", "))
	}
	p.proxyProtocol()
}

// proxyProtocol turns on the PROXY protocol for the ingress ports whose targets x-orch-proxy-protocol lists, and refuses a
// target without such a port.
func (p part) proxyProtocol() {
	const key = "x-orch-proxy-protocol"
	for _, target := range p.extension(key) {
		found := false
		for i := range p.job.Ports {
			if port := &p.job.Ports[i]; port.Ingress() && strconv.Itoa(port.Target) == target {
				port.ProxyProtocol, found = true, true
			}
		}
		if !found {
			p.refuse(p.at(key), "container port %s is not published on every node: add it to ports", target)
		}
	}
}

// exposeUDP stores in the job on which UDP ports other services reach it: those of expose, and those of ports that were not
// published. It also warns of endpoint_mode: dnsrr.
func (p part) exposeUDP() {
	exposed := slices.Clone([]string(p.Expose))
	for _, c := range p.Ports {
		if c.Protocol == "udp" &&
			!slices.ContainsFunc(p.job.Ports, func(o api.Port) bool { return o.Protocol == "udp" && o.Target == int(c.Target) }) {
			exposed = append(exposed, fmt.Sprint(c.Target, "/udp"))
		}
	}
	if err := p.job.Expose(exposed); err != nil {
		p.refuse(p.at("expose"), "%s", err)
	}
	if p.Deploy != nil && p.Deploy.EndpointMode == "dnsrr" {
		p.warn(p.at("deploy", "endpoint_mode"), "ignored: a service name resolves to one address, which balances across its tasks")
	}
}

// choosePort returns the number of the node's port for the value of published. Of a range, such as 8000-8010, it is the first
// one that is free in the project, or else the last.
func (p part) choosePort(published, protocol string) (int, error) {
	from, to, _ := strings.Cut(published, "-")
	number, err := strconv.Atoi(from)
	for last, _ := strconv.Atoi(to); number < last && p.portTaken(number, protocol); {
		number++
	}
	return number, err
}

// portTaken reports whether some service of the project publishes that port of the node: by its number in the file, or because
// it was chosen for a job so far.
func (p part) portTaken(number int, protocol string) bool {
	for _, s := range p.Services {
		for _, c := range s.Ports {
			if c.Published == strconv.Itoa(number) && cmp.Or(c.Protocol, "tcp") == protocol {
				return true
			}
		}
	}
	has := func(o api.Port) bool { return o.Published == number && o.Protocol == protocol }
	return slices.ContainsFunc(p.job.Ports, has) ||
		slices.ContainsFunc(p.plan.Services, func(s Service) bool { return slices.ContainsFunc(s.Job.Ports, has) })
}

// portOf returns the port for c, without the number under which it is published.
func (p part) portOf(c types.ServicePortConfig) api.Port {
	port := api.Port{Target: int(c.Target), Protocol: cmp.Or(c.Protocol, "tcp"), Mode: api.PortIngress}
	if !slices.Contains(anyAddress, c.HostIP) {
		port.HostIP = c.HostIP
	}
	canBeIngress := api.CheckIngressIP(port.HostIP) == nil && port.Protocol == "tcp" && p.job.Type == api.ServiceJob
	if c.Mode == "host" || p.NetworkMode == "host" || !canBeIngress {
		port.Mode = "host"
	}
	return port
}
