package jobspec

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// setPorts sets the ports. Those of -p and --ingress replace all that the job has. An empty value alone removes
// the ports of its kind.
func (f *Flags) setPorts(job *api.Job) error {
	words := func(name string) []string { return expandRanges(filled(valueOf[[]string](f, name))) }
	process := job.Driver == "process"
	publish := words("publish")
	ingress := words("ingress")
	job.Ports = slices.DeleteFunc(slices.Clone(job.Ports), func(p api.Port) bool {
		return p.Ingress() && f.Given("ingress") || !p.Ingress() && f.Given("publish")
	})
	err := parseAll("-p", publish, func(s string) (api.Port, error) {
		if strings.Contains(s, "=") {
			return parseLongPort(s, process)
		}
		return parsePort(s, process)
	}, &job.Ports)
	if err != nil || len(ingress) == 0 {
		return err
	}
	var ports []api.Port
	err = parseAll("--ingress", ingress, func(s string) (api.Port, error) {
		s, proxy := strings.CutSuffix(s, ",proxy")
		p, err := parsePort(s, false)
		p.Mode, p.ProxyProtocol = api.PortIngress, proxy
		return p, cmp.Or(err, api.CheckIngressIP(p.HostIP))
	}, &ports)
	if len(publish) > 0 {
		ports = slices.Concat(job.Ports, ports)
	}
	job.Ports = ports
	return err
}

// parseLongPort reads docker's other form, such as mode=ingress,published=80,target=8080. Unlike with
// docker, a port without a mode belongs to the node of the task.
func parseLongPort(s string, process bool) (api.Port, error) {
	given := map[string]string{"protocol": "tcp", "mode": "host"}
	for word := range strings.SplitSeq(s, ",") {
		key, value, _ := strings.Cut(word, "=")
		if !slices.Contains([]string{"mode", "published", "target", "protocol", "host_ip"}, key) {
			return api.Port{}, fmt.Errorf("unknown key %q: must be one of mode, published, target, protocol, host_ip", key)
		}
		given[key] = value
	}
	if given["mode"] != "host" && given["mode"] != api.PortIngress {
		return api.Port{}, fmt.Errorf("invalid mode %q: must be host or ingress", given["mode"])
	}
	for _, key := range []string{"published", "target"} {
		if given[key] == "" && !(process && key == "target") {
			return api.Port{}, fmt.Errorf("%s is missing: expected a value such as published=80,target=8080", key)
		}
	}
	short := given["published"]
	if given["target"] != "" {
		short += ":" + given["target"]
	}
	if ip := given["host_ip"]; ip != "" {
		short = "[" + ip + "]:" + short
	}
	p, err := parsePort(short+"/"+given["protocol"], process)
	p.Mode = given["mode"]
	if err == nil && p.Ingress() {
		err = api.CheckIngressIP(p.HostIP)
	}
	return p, err
}

// parsePort reads [ADDRESS:]HOST:TARGET[/PROTOCOL], or for a process PORT[/PROTOCOL].
func parsePort(s string, process bool) (api.Port, error) {
	p := api.Port{Protocol: "tcp", Mode: "host"}
	numbers, protocol, ok := strings.Cut(s, "/")
	if ok {
		p.Protocol = protocol
	}
	if p.Protocol != "tcp" && p.Protocol != "udp" {
		return p, fmt.Errorf("invalid protocol %q: must be tcp or udp", p.Protocol)
	}
	address, numbers := splitAddress(numbers)
	if address != "" {
		ip, err := api.ParseHostIP(address)
		if err != nil {
			return p, err
		}
		p.HostIP = ip.String()
	}
	host, target, both := strings.Cut(numbers, ":")
	_, err := netip.ParseAddr(host)
	switch {
	case process && (address != "" || err == nil):
		return p, errors.New("a process binds its own ports: specify only the port, and configure the address in the program")
	case both && err == nil: // 127.0.0.1:80
		return p, fmt.Errorf("expected a host port and a container port, such as %s:%s:%s", host, target, target)
	case both && host == "":
		return p, fmt.Errorf("missing host port before %q", ":"+target)
	case !both && !process:
		return p, fmt.Errorf("expected HOST:TARGET, such as %s:%s", numbers, numbers)
	case both:
		p.Target, err = portNumber(target)
		if err != nil {
			return p, err
		}
	}
	p.Published, err = portNumber(host)
	return p, err
}

// expandRanges returns the values of -p or --ingress with one value for each port of a range, such as 8000-8002:80-82.
// What is no such range stays as it is.
func expandRanges(words []string) (ports []string) {
	for _, word := range words {
		m := portRange.FindStringSubmatch(word)
		if m == nil {
			ports = append(ports, word)
			continue
		}
		var n [4]int
		for i := range n {
			n[i], _ = strconv.Atoi(m[i+2]) // five digits at most
		}
		if n[1] < n[0] || n[1]-n[0] != n[3]-n[2] {
			ports = append(ports, word)
			continue
		}
		for i := range n[1] - n[0] + 1 {
			ports = append(ports, fmt.Sprintf("%s%d:%d%s", m[1], n[0]+i, n[2]+i, m[6]))
		}
	}
	return ports
}

var portRange = regexp.MustCompile(`^(.*:)?(\d{1,5})-(\d{1,5}):(\d{1,5})-(\d{1,5})([/,].*)?$`)

// splitAddress cuts the address off HOST:TARGET. An IPv6 address may be in brackets
// or, as with docker, without.
func splitAddress(s string) (address, ports string) {
	if inside, rest, ok := strings.Cut(strings.TrimPrefix(s, "["), "]:"); ok && s[0] == '[' {
		return inside, rest
	}
	words := strings.Split(s, ":")
	if n := len(words) - 2; n > 0 {
		return strings.Join(words[:n], ":"), strings.Join(words[n:], ":")
	}
	return "", s
}

func portNumber(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 || n > 65535 {
		return 0, fmt.Errorf("invalid port %q: must be from 1 to 65535", s)
	}
	return n, nil
}

// setDomains replaces the domains of j. An empty word stands for none.
func (*Flags) setDomains(j *api.Job, words []string) error {
	j.Domains = nil
	for _, word := range filled(words) {
		d, err := api.ParseDomain(word)
		if err != nil {
			return exit.Usagef("--domain %s", err)
		}
		j.Domains = append(j.Domains, d)
	}
	return nil
}
