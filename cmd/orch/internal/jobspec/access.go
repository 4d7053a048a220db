package jobspec

import (
	"errors"
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// parseAll replaces *to with what parse makes of the values of a flag, if there are
// any.
func parseAll[T any](flag string, words []string, parse func(string) (T, error), to *[]T) error {
	if len(words) > 0 {
		*to = nil
	}
	for _, word := range words {
		v, err := parse(word)
		if err != nil {
			return exit.Usagef("%s %q: %s", flag, word, err)
		}
		*to = append(*to, v)
	}
	return nil
}

// setDevices sets the devices. GPUs among them replace those of the job.
func (f *Flags) setDevices(job *api.Job) error {
	var devices []api.Device
	if err := parseAll("--device", f.devices, parseDevice, &devices); err != nil || len(devices) == 0 {
		return err
	}
	paths, gpus, err := compose.SplitDevices(devices)
	if err != nil {
		return exit.Usagef("--device %s", err)
	}
	if job.Devices = paths; !gpus.IsZero() {
		job.GPUs = gpus
	}
	return nil
}

func (f *Flags) setNamespaces(job *api.Job) error {
	if f.network+f.pid+f.ipc != "" {
		job.HostNamespaces = nil
	}
	if f.network != "" {
		job.NetworkMode = ""
	}
	network := f.network
	if lender, ok := strings.CutPrefix(network, "container:"); ok { // as Docker writes it
		job.NetworkMode, network = "job:"+lender, ""
	}
	if names := strings.Split(network, ","); network != "host" && network != "none" && !slices.ContainsFunc(names, notNetwork) {
		if network == "bridge" || network == "default" { // as Docker calls the usual one
			names = nil
		}
		job.SetNetworks(names)
		network = ""
	}
	for _, space := range []struct{ name, value string }{{"network", network}, {"pid", f.pid}, {"ipc", f.ipc}} {
		switch {
		case space.value == "", space.name == "ipc" && (space.value == "private" || space.value == "shareable"):
		case space.value == "none" && space.name == "network":
			job.NetworkMode = "none"
		case space.value == "host":
			job.HostNamespaces = append(job.HostNamespaces, space.name)
		default:
			return exit.Usagef("--%s %q: there is host, and without the flag each task has its own", space.name, space.value)
		}
	}
	return nil
}

var networkName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`)

func notNetwork(name string) bool { return !networkName.MatchString(name) }

// parseDevice reads SOURCE[:TARGET][:PERMISSIONS], as docker does.
func parseDevice(s string) (api.Device, error) {
	parts := strings.Split(s, ":")
	d := api.Device{Source: parts[0], Target: parts[0], Permissions: "rwm"}
	switch {
	case len(parts) > 3 || parts[0] == "":
		return d, errors.New("write DEVICE, DEVICE:TARGET or DEVICE:TARGET:rwm")
	case len(parts) == 3:
		d.Target, d.Permissions = parts[1], parts[2]
	case len(parts) == 2 && path.IsAbs(parts[1]):
		d.Target = parts[1]
	case len(parts) == 2:
		d.Permissions = parts[1]
	}
	return d, nil
}

// parsePort reads [ADDRESS:]HOST:TARGET[/PROTOCOL], or for a process PORT[/PROTOCOL].
func parsePort(s string, process bool) (api.Port, error) {
	p := api.Port{Protocol: "tcp", Mode: "host"}
	numbers, protocol, ok := strings.Cut(s, "/")
	if ok {
		p.Protocol = protocol
	}
	if p.Protocol != "tcp" && p.Protocol != "udp" {
		return p, fmt.Errorf("the protocol %q is none of tcp, udp", p.Protocol)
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
		return p, errors.New("a process opens its ports itself: tell the program its address, and write only the port here")
	case both && err == nil: // 127.0.0.1:80
		return p, fmt.Errorf("write the port of the node and that of the container, as %s:%s:%s", host, target, target)
	case both && host == "":
		return p, fmt.Errorf("the port of the node is missing: write it before %q", ":"+target)
	case !both && !process:
		return p, fmt.Errorf("write HOST:TARGET, as %s:%s", numbers, numbers)
	case both:
		if p.Target, err = portNumber(target); err != nil {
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
		return 0, fmt.Errorf("%q is not a port (1 to 65535)", s)
	}
	return n, nil
}
