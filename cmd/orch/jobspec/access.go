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
	"github.com/exitae337/orchestergo/cmd/orch/exit"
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

func (f *Flags) setMounts(job *api.Job) error {
	if f.set.Changed("scratch") {
		job.Scratch = filled(f.scratch)
	}
	return parseAll("-v", f.volumes, parseVolume, &job.Volumes)
}

func (f *Flags) setDevices(job *api.Job) error {
	return parseAll("--device", f.devices, parseDevice, &job.Devices)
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
		case space.value == "":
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

// parseVolume reads SOURCE:TARGET[:ro|rw]. A source without a slash is the name of a
// volume, or of one whose copy is meant.
func parseVolume(s string) (api.Volume, error) {
	parts := strings.Split(s, ":")
	v := api.Volume{Type: "bind", Source: parts[0]}
	if len(parts) < 2 || len(parts) > 3 || parts[0] == "" || parts[1] == "" {
		return v, errors.New("write SOURCE:TARGET or SOURCE:TARGET:ro")
	}
	if !strings.Contains(v.Source, "/") && !strings.HasPrefix(v.Source, ".") {
		v.Type = "volume"
	} else if !path.IsAbs(v.Source) {
		return v, errors.New("the source is on the task's node, not here: write an absolute path, as /srv/data")
	} else {
		v.Source = path.Clean(v.Source)
	}
	v.Target = path.Clean(parts[1])
	if len(parts) == 3 {
		if parts[2] != "ro" && parts[2] != "rw" {
			return v, fmt.Errorf("%q is none of ro, rw", parts[2])
		}
		v.ReadOnly = parts[2] == "ro"
	}
	if name, copied := strings.CutSuffix(v.Source, api.CopyMark); copied && v.Type == "volume" {
		if v.Type, v.Source = "copy", name; !v.ReadOnly {
			return v, fmt.Errorf("tasks can only read a copy: write %s:%s:ro", parts[0], parts[1])
		}
	}
	return v, nil
}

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
