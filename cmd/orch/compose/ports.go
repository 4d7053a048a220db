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

// ports publishes the ports of the service: on every machine, where that is possible.
func (p part) ports() {
	p.recordHostBindings()
	if len(p.Ports) > 0 && p.NetworkMode != "host" && p.hasOnlyInternalNetworks() {
		p.warn(p.at("ports"), "not published: all networks of the service are internal; to publish ports, add a network that is not")
		return
	}

	var local []string // those that are open on one machine only
	var first []string // the path of the first of them
	numbers := p.newPortNumbers()
	for i, c := range p.Ports {
		at := p.at("ports", fmt.Sprint(i))
		if p.NetworkMode == "host" {
			p.warn(at, "ignored: with network_mode host, the service listens directly on the host's ports")
			continue
		}
		published, err := numbers.choose(c)
		if err != nil {
			p.refuse(at, "%q is not a port", c.Published)
			continue
		}

		ports := p.portsOf(c, published)
		for _, port := range ports {
			if !slices.Contains(p.job.Ports, port) {
				p.job.Ports = append(p.job.Ports, port)
			}
		}
		if text := p.describeIfLocal(c, ports[0]); text != "" && !slices.Contains(local, text) {
			if len(local) == 0 {
				first = at
			}
			local = append(local, text)
		}
	}
	if more := len(local) - 3; more > 1 {
		local = append(local[:3], fmt.Sprintf("%d others", more))
	}
	if len(local) > 0 {
		p.warn(first, "published only on the node that runs the task: %s", strings.Join(local, ", "))
	}
	p.proxyProtocol()
}

// describeIfLocal returns how a warning names a port that the user may expect on every node, but that is open on only one. It returns ""
// for any other port.
func (p part) describeIfLocal(c types.ServicePortConfig, port api.Port) string {
	if port.OnAllAddresses() {
		port.HostIP = ""
	}
	isLocal := port.HostIP != "" && !port.Ingress() || port.Protocol != "tcp" && p.job.Type == api.ServiceJob
	switch {
	case !isLocal:
		return ""
	case c.Published != strconv.Itoa(port.Published): // the number is final only once the cluster is known
		return fmt.Sprintf("container port %d/%s", port.Target, port.Protocol)
	}
	return port.HostPort() + "/" + port.Protocol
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

// portsOf returns the ports of the job for c. There are two if the service's network names all addresses, which includes IPv6.
func (p part) portsOf(c types.ServicePortConfig, published int) (ports []api.Port) {
	addresses := []string{cmp.Or(c.HostIP, p.hostBinding())}
	if c.HostIP == "" && addresses[0] == "0.0.0.0" {
		addresses = append(addresses, "::")
	}

	for _, address := range addresses {
		port := api.Port{Target: int(c.Target), Published: published, Protocol: cmp.Or(c.Protocol, "tcp"), HostIP: address}
		canBeIngress := api.CheckIngressIP(address) == nil && port.Protocol == "tcp" && p.job.Type == api.ServiceJob
		port.Mode = "host"
		if canBeIngress && c.Mode != "host" {
			port.Mode = api.PortIngress
		}
		ports = append(ports, port)
	}
	return ports
}
