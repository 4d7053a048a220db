package record

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// ListenWait is how long a new instance is given to open all ports on which the old instance of its slot listens. After that it
// counts as good without them, provided that it listens on some port and no published one is missing.
const ListenWait = 30 * time.Second

// maxListens is how many ports Assignment.Listens names at most. The lowest ones are kept.
const maxListens = 100

// ListensOn returns the value that a.Listens should have for container c of the attempt. As long as the driver does not say on
// which ports c listens, the recorded value stays. If the driver cannot know, since c is not in the network of the services, the
// value has the ports that the job j publishes, or names in its domains.
func (a *Assignment) ListensOn(j *Job, c *runtime.Container) string {
	ports := slices.Clone(c.Listens)
	switch {
	case c.Listens != nil:
	case !c.Address.IsValid():
		for _, p := range c.Labels.Ports {
			if cmp.Or(p.Protocol, "tcp") == "tcp" {
				ports = append(ports, uint16(cmp.Or(p.Target, p.Published)))
			}
		}
		ports = append(ports, j.DomainPortsOnNode(c)...)
	case a.ContainerID == c.ID:
		return a.Listens
	}
	return formatPorts(ports)
}

// formatPorts is the reverse of [ParsePorts], for the lowest maxListens of ports, which it reorders.
func formatPorts(ports []uint16) string {
	slices.Sort(ports)
	ports = slices.Compact(ports)
	words := make([]string, 0, len(ports))
	for _, p := range ports[:min(len(ports), maxListens)] {
		words = append(words, strconv.Itoa(int(p)))
	}
	return strings.Join(words, " ")
}

// filterPorts returns the ports of a list such as "80 443" that keep accepts.
func filterPorts(list string, keep func(port int) bool) string {
	var kept []uint16
	for _, port := range ParsePorts(list) {
		if keep(port) {
			kept = append(kept, uint16(port))
		}
	}
	return formatPorts(kept)
}

// ParsePorts parses a list of ports such as "80 443", as in Assignment.Listens. It skips words that are no port, which a later
// release may write.
func ParsePorts(listens string) []int {
	out := []int{}
	for _, word := range strings.Fields(listens) {
		if n, err := strconv.ParseUint(word, 10, 16); err == nil && n > 0 {
			out = append(out, int(n))
		}
	}
	return out
}

// MissesPorts reports whether the slot's old instance listens on a port on which this attempt does not yet. The old instance goes
// on until then, so that no request fails. An attempt with another template may have other ports, so any open port is enough for
// it.
func (a *Assignment) MissesPorts() bool {
	if a.Earlier == nil || a.OwnsNetwork || a.Listens != "" && a.Earlier.Hash != a.Hash {
		return false
	}
	open := ParsePorts(a.Listens)
	return slices.ContainsFunc(ParsePorts(a.Earlier.Listens), func(port int) bool { return !slices.Contains(open, port) })
}

// MissingPort returns a container port on which the attempt does not listen yet, although spec publishes it as one of
// a.RequiredPorts, on which the old instance accepts connections, or a domain needs it. It returns 0 if there is none.
func (a *Assignment) MissingPort(spec *api.Job) int {
	before := ParsePorts(a.RequiredPorts)
	open := ParsePorts(a.Listens)
	for _, p := range spec.Ports {
		if IsTCP(p) && slices.Contains(before, p.Published) && !slices.Contains(open, TargetOf(p)) {
			return TargetOf(p)
		}
	}
	return cmp.Or(a.MissingDomain(spec).Port, a.MissingAuthPort())
}

// IsTCP reports whether p is a TCP port, as it is by default.
func IsTCP(p api.Port) bool { return cmp.Or(p.Protocol, "tcp") == "tcp" }

// TargetOf returns the port in the container to which the published port p leads.
func TargetOf(p api.Port) int { return cmp.Or(p.Target, p.Published) }

// PortsOn returns a copy of ports in which each host port without an address is bound to ip. Ingress ports stay as they are.
func PortsOn(ip string, ports []api.Port) []api.Port {
	out := slices.Clone(ports)
	for i := range out {
		if !out[i].Ingress() {
			out[i].HostIP = cmp.Or(out[i].HostIP, ip)
		}
	}
	return out
}

// IngressOwners returns which job has each ingress port, that is, each port that all nodes publish. Jobs must be sorted by name.
// If several want one port, as can happen in a partition, the oldest of those that should run has it.
func IngressOwners(jobs []*Job) map[int]*Job {
	out := map[int]*Job{}
	for _, j := range jobs {
		if !j.ShouldRun() {
			continue
		}
		for _, p := range j.Spec.Ports {
			if old := out[p.Published]; p.Ingress() && (old == nil || j.Incarnation() < old.Incarnation()) {
				out[p.Published] = j // jobs come by name, which decides between two of one age
			}
		}
	}
	return out
}

// HasDomainPort reports whether all nodes open that port now for a domain of j.
func (j *Job) HasDomainPort(port int) bool {
	return slices.ContainsFunc(j.Spec.Domains, j.Serves) && slices.Contains(j.Spec.DomainPorts(), port)
}

// CompareAges orders jobs by their creation, the oldest first, and then by name.
func CompareAges(a, b *Job) int {
	return cmp.Or(cmp.Compare(a.Incarnation(), b.Incarnation()), CompareJobs(a, b))
}
