package api

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Port is a published port of a task.
type Port struct {
	Target    int    `json:"target"`    // the container port; required for Docker, and ignored by the process driver
	Published int    `json:"published"` // the port on the node
	Protocol  string `json:"protocol"`  // "tcp" (the default) or "udp"
	// Mode is "host" to publish the port on the task's node, or "ingress" to publish it on every node and route to a healthy task.
	// The default is "host".
	Mode string `json:"mode"`
	// HostIP is the host address to bind to. It defaults to the node's --publish-on address, or else to the default address of its Docker
	// engine, which is usually all addresses. In ingress mode, it must be empty, 0.0.0.0, :: or a loopback address such as 127.0.0.1.
	HostIP string `json:"host_ip,omitempty"`
	// ProxyProtocol passes the client address to the task using version 1 of the PROXY protocol. It requires ingress mode.
	ProxyProtocol bool `json:"proxy_protocol,omitempty"`
}

// String formats p for --format templates, such as {80 8080 tcp host}. The address is appended only if it is set.
func (p Port) String() string {
	fields := []any{p.Target, p.Published, p.Protocol, p.Mode}
	if p.HostIP != "" {
		fields = append(fields, p.HostIP)
	}
	return "{" + strings.TrimSuffix(fmt.Sprintln(fields...), "\n") + "}"
}

// MaxPorts is the maximum number of ports per job. Voice and video servers need 100 to 200.
const MaxPorts = 256

// PortIngress is the Port.Mode that publishes a port on every node.
const PortIngress = "ingress"

// Ingress reports whether p is published on every node.
func (p Port) Ingress() bool { return p.Mode == PortIngress }

// OnAllAddresses reports whether p names all IPv4 addresses (0.0.0.0) or all IPv6 addresses (::) of its node.
func (p Port) OnAllAddresses() bool {
	ip, err := netip.ParseAddr(p.HostIP)
	return err == nil && ip.Unmap().IsUnspecified()
}

// HostPort returns where p is published on its node, such as "80" or "127.0.0.1:80".
func (p Port) HostPort() string {
	port := strconv.Itoa(p.Published)
	if p.HostIP == "" {
		return port
	}
	return net.JoinHostPort(p.HostIP, port)
}

// Collides reports whether p and q cannot both be published on one node. As with Docker, a port
// without an address is published on all addresses, 0.0.0.0 means all of IPv4, and :: all of
// IPv6.
func (p Port) Collides(q Port) bool {
	if p.Published != q.Published || cmp.Or(p.Protocol, "tcp") != cmp.Or(q.Protocol, "tcp") {
		return false
	}
	a, errA := netip.ParseAddr(p.HostIP)
	b, errB := netip.ParseAddr(q.HostIP)
	if errA != nil || errB != nil { // an address is missing or invalid
		return true
	}
	a, b = a.Unmap(), b.Unmap()
	return a == b || a.Is4() == b.Is4() && (a.IsUnspecified() || b.IsUnspecified())
}

// spec returns p with defaults in place of empty values, and with the address in canonical form.
func (p Port) spec() Port {
	p.Protocol = cmp.Or(p.Protocol, "tcp")
	p.Mode = cmp.Or(p.Mode, "host")
	if ip, err := netip.ParseAddr(p.HostIP); err == nil {
		p.HostIP = ip.Unmap().String()
	}
	return p
}

// ParseHostIP parses an address on which a node can publish ports.
func ParseHostIP(s string) (netip.Addr, error) {
	ip, err := netip.ParseAddr(s)
	switch {
	case err != nil:
		return ip, fmt.Errorf("%.80q is not an IP address", s)
	case ip.Zone() != "" || ip.Is6() && ip.IsLinkLocalUnicast():
		return ip, fmt.Errorf("cannot publish on the link-local address %.80s", s)
	}
	return ip.Unmap(), nil
}

// validatePorts checks the ports that tasks publish on their nodes.
func (j Job) validatePorts(bad *fieldErrors) {
	bad.atMost("ports", len(j.Ports), MaxPorts)
	ports := j.Spec().Ports
	for i, p := range ports {
		at := fmt.Sprintf("ports/%d", i)
		checkRange(bad, at+"/published", p.Published, 1, 65535)
		if p.Target < 0 || p.Target > 65535 || (p.Target == 0 && j.Driver == "docker") {
			bad.add(at+"/target", "must be from 1 to 65535")
		} else if p.Target != p.Published && slices.Contains(j.HostNamespaces, "network") {
			bad.add(at+"/target", "must equal the published port, because the task uses the host network")
		}
		if p.Protocol != "tcp" && p.Protocol != "udp" {
			bad.add(at+"/protocol", "%.20q must be one of tcp, udp", p.Protocol)
		}
		switch p.Mode {
		case "host":
		case PortIngress:
			j.validateIngress(bad, at, p)
		default:
			bad.add(at+"/mode", "%.20q must be one of host, ingress", p.Mode)
		}
		if p.ProxyProtocol && !p.Ingress() {
			bad.add(at+"/proxy_protocol", "requires ingress mode")
		}
		if p.HostIP != "" && !p.Ingress() {
			j.validateHostIP(bad, at+"/host_ip", p.HostIP)
		}
		if slices.ContainsFunc(ports[:min(i, MaxPorts)], p.Collides) {
			bad.add(at+"/published", "%s/%s is published twice", p.HostPort(), p.Protocol)
		}
	}
}

// validateIngress checks an ingress port. Ingress traffic is routed like traffic to a service name, so the target must be a TCP port of a
// container with its own network namespace.
func (j Job) validateIngress(bad *fieldErrors, at string, p Port) {
	switch {
	case j.Type == BatchJob:
		bad.add(at+"/mode", "a batch job cannot have ingress ports")
	case j.Driver == "process", slices.Contains(j.HostNamespaces, "network"):
		bad.add(at+"/mode", "must be host, because the task listens directly on the host")
	case p.Protocol == "udp":
		bad.add(at+"/protocol", "ingress mode supports only tcp: use host mode for udp")
	}
	if err := CheckIngressIP(p.HostIP); err != nil {
		bad.add(at+"/host_ip", "%s", err)
	}
}

// CheckIngressIP returns an error unless s is empty, or an address that exists on every node: 0.0.0.0, :: or a loopback address.
func CheckIngressIP(s string) error {
	if ip, err := netip.ParseAddr(s); s == "" || err == nil && ip.Unmap().IsLoopback() || (Port{HostIP: s}).OnAllAddresses() {
		return nil
	}
	return errors.New("an ingress port is opened on every node: omit the address, or use an address that every node has, such as 127.0.0.1")
}

// HasIngress reports whether j publishes the given port in ingress mode.
func (j Job) HasIngress(port int) bool {
	return slices.ContainsFunc(j.Ports, func(p Port) bool { return p.Ingress() && p.Published == port })
}

// HasOnlyInternalNetworks reports whether all networks of j are internal, so that it cannot publish ports. A network is internal if j
// marks it so, or a service among others does. For a service of a Compose project, the other services of that project do not count,
// because a deploy changes them one by one.
func (j Job) HasOnlyInternalNetworks(others []Job) bool {
	if j.Driver == "process" || slices.Contains(j.HostNamespaces, "network") {
		return false
	}

	internal := j.InternalNetworks()
	for _, other := range others {
		isSibling := other.Name == j.Name || j.Labels[LabelOrigin] != "" && other.Project() == j.Project()
		if !isSibling && other.Type != BatchJob {
			internal = append(internal, other.InternalNetworks()...)
		}
	}
	return !slices.ContainsFunc(j.Networks(), func(network string) bool { return !slices.Contains(internal, network) })
}

// LabelHostBindings is the label with the default address for published ports that a Compose file gives to networks of the job, as
// "NETWORK=ADDRESS,...". It also applies to the other jobs on such a network.
const LabelHostBindings = "orch.host-bindings"

// HostBinding returns the address that [LabelHostBindings] has for a network, or "".
func (j Job) HostBinding(network string) string {
	for binding := range strings.SplitSeq(j.Labels[LabelHostBindings], ",") {
		if address, ok := strings.CutPrefix(binding, network+"="); ok {
			return address
		}
	}
	return ""
}

// HostBindingOf returns the address to which the jobs on a network restrict its ports, or "". If they disagree, the lowest address wins.
func HostBindingOf(network string, jobs []Job) string {
	var addresses []netip.Addr
	for _, job := range jobs {
		ip, err := ParseHostIP(job.HostBinding(network))
		if err == nil && !ip.IsUnspecified() && slices.Contains(job.Networks(), network) {
			addresses = append(addresses, ip)
		}
	}
	if len(addresses) == 0 {
		return ""
	}
	return slices.MinFunc(addresses, netip.Addr.Compare).String()
}

// PortHeld returns the PortTaken error for a job that requests an ingress port already used by holder.
func PortHeld(job string, port int, holder string) *Error {
	return Errorf(PortTaken, "job %s cannot use ingress port %d: already in use by %s", job, port, holder).
		WithHint("choose another port; or, to free the port, run: orch update %s --port-rm %d", holder, port)
}

// HostPorts returns the ports that j publishes in host mode.
func (j Job) HostPorts() []Port {
	return slices.DeleteFunc(slices.Clone(j.Ports), Port.Ingress)
}

// validateHostIP checks the address of a port. It rejects an address for tasks that listen directly on the host, because orch cannot
// control what they bind to.
func (j Job) validateHostIP(bad *fieldErrors, at, ip string) {
	if _, err := ParseHostIP(ip); err != nil {
		bad.add(at, "%s", err)
	} else if j.Driver == "process" || slices.Contains(j.HostNamespaces, "network") {
		bad.add(at, "cannot be set, because the task listens directly on the host: configure the address in the application")
	}
}

// LabelExpose is the label that exposes UDP ports to other services in addition to Job.Ports, such as "53/udp,5000-5010/udp". TCP ports do
// not need to be declared.
const LabelExpose = "orch.expose"

// UDPPorts returns the UDP ports on which other services reach the tasks of j, sorted. It returns at most [MaxPorts].
func (j Job) UDPPorts() []int {
	onNode := j.Driver == "process" || slices.Contains(j.HostNamespaces, "network") // only Job.Ports applies on the host network
	var ports []int
	for _, p := range j.Ports {
		if p.Protocol == "udp" {
			ports = append(ports, cmp.Or(p.Target, p.Published))
		}
	}
	for _, word := range strings.FieldsFunc(j.Labels[LabelExpose], func(r rune) bool { return r == ',' }) {
		first, last, protocol, err := parseExposed(word)
		if err != nil || protocol != "udp" || onNode {
			continue
		}
		for port := first; port <= min(last, first+MaxPorts-1); port++ {
			ports = append(ports, port)
		}
	}
	slices.Sort(ports)
	ports = slices.Compact(ports)
	return ports[:min(len(ports), MaxPorts)]
}

// Expose stores the given UDP ports in [LabelExpose], or removes the label if there are none. Ports use the syntax of docker run --expose,
// such as "53/udp" or "5000-5010/udp". TCP ports are validated but not stored.
func (j *Job) Expose(ports []string) error {
	var words []string
	count := 0
	for _, port := range ports {
		first, last, protocol, err := parseExposed(port)
		if err != nil {
			return err
		}
		if word := strings.ToLower(port); protocol == "udp" && !slices.Contains(words, word) {
			words = append(words, word)
			count += last - first + 1
		}
	}
	text := strings.Join(words, ",")
	switch {
	case count > MaxPorts:
		return fmt.Errorf("a job can expose at most %d UDP ports", MaxPorts)
	case len(text) > maxLabel:
		return fmt.Errorf("too many UDP ports: write consecutive ports as a range, such as 5000-5010/udp")
	case text == "":
		delete(j.Labels, LabelExpose)
	default:
		j.Labels[LabelExpose] = text
	}
	return nil
}

// parseExposed reads PORT[-LAST][/PROTOCOL].
func parseExposed(text string) (first, last int, protocol string, err error) {
	numbers, protocol, _ := strings.Cut(strings.ToLower(text), "/")
	from, to, isRange := strings.Cut(numbers, "-")
	first, err = strconv.Atoi(from)
	last = first
	if isRange && err == nil {
		last, err = strconv.Atoi(to)
	}
	protocol = cmp.Or(protocol, "tcp")
	validRange := err == nil && 1 <= first && first <= last && last <= 65535
	validProtocol := protocol == "tcp" || protocol == "udp"
	if !validRange || !validProtocol {
		return 0, 0, "", fmt.Errorf("invalid port %.80q: expected a port such as 8125/udp, or a range such as 5000-5010/udp", text)
	}
	return first, last, protocol, nil
}
