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

// ListensOn returns the Listens value to record for the attempt's container: the TCP ports on which the task can be reached.
func (a *Assignment) ListensOn(j *Job, c *runtime.Container) string {
	ports := slices.Clone(c.Listens)
	switch {
	case c.Listens != nil:
		// The driver has reported the ports.
	case !c.Address.IsValid():
		// The driver cannot see the ports of a container outside the service network. Assume the published ports and the domain ports.
		for _, p := range c.Labels.Ports {
			if cmp.Or(p.Protocol, "tcp") == "tcp" {
				ports = append(ports, uint16(cmp.Or(p.Target, p.Published)))
			}
		}
		ports = append(ports, j.DomainPortsOnNode(c)...)
	case a.ContainerID == c.ID:
		// The driver has not reported any ports, so keep the recorded value.
		return a.Listens
	}
	return formatPorts(ports)
}

// formatPorts formats ports as a sorted list such as "80 443", keeping only the lowest maxListens. It modifies the slice.
func formatPorts(ports []uint16) string {
	slices.Sort(ports)
	ports = slices.Compact(ports)
	words := make([]string, 0, len(ports))
	for _, p := range ports[:min(len(ports), maxListens)] {
		words = append(words, strconv.Itoa(int(p)))
	}
	return strings.Join(words, " ")
}

// filterPorts reduces a port list such as "80 443" to the ports that pass the filter.
func filterPorts(list string, keep func(port int) bool) string {
	var kept []uint16
	for _, port := range ParsePorts(list) {
		if keep(port) {
			kept = append(kept, uint16(port))
		}
	}
	return formatPorts(kept)
}

// ParsePorts parses a port list such as "80 443", as in Assignment.Listens. It skips other words, which a newer version of orch may
// write.
func ParsePorts(listens string) []int {
	out := []int{}
	for _, word := range strings.Fields(listens) {
		if n, err := strconv.ParseUint(word, 10, 16); err == nil && n > 0 {
			out = append(out, int(n))
		}
	}
	return out
}

// MissesPorts reports whether the task has yet to open a port on which the slot's old instance listens. The old instance keeps running
// until then, so that no request fails.
func (a *Assignment) MissesPorts() bool {
	// With sidecars, the old ports may not be the task's own. A new template may use different ports, so any open port is enough.
	if a.Earlier == nil || a.OwnsNetwork || a.Listens != "" && a.Earlier.Hash != a.Hash {
		return false
	}
	open := ParsePorts(a.Listens)
	return slices.ContainsFunc(ParsePorts(a.Earlier.Listens), func(port int) bool { return !slices.Contains(open, port) })
}

// MissingPort returns a required container port that the task has not opened yet, or 0 if there is none. A port is required if the old
// instance served it as a published port, for a domain, or for forward-auth.
func (a *Assignment) MissingPort(spec *api.Job) int {
	required := ParsePorts(a.RequiredPorts)
	open := ParsePorts(a.Listens)
	for _, p := range spec.Ports {
		if IsTCP(p) && slices.Contains(required, p.Published) && !slices.Contains(open, TargetOf(p)) {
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

// IngressOwners maps each ingress port (a port published on all nodes) to the job that owns it. If several active jobs claim a port, as
// can happen after a partition, the oldest wins. The jobs must be sorted by name.
func IngressOwners(jobs []*Job) map[int]*Job {
	out := map[int]*Job{}
	for _, j := range jobs {
		if !j.ShouldRun() {
			continue
		}
		for _, p := range j.Spec.Ports {
			if old := out[p.Published]; p.Ingress() && (old == nil || j.Incarnation() < old.Incarnation()) {
				out[p.Published] = j // among jobs of equal age, the first by name wins
			}
		}
	}
	return out
}

// HasDomainPort reports whether the job's domains currently require the given port to be open on all nodes.
func (j *Job) HasDomainPort(port int) bool {
	return slices.ContainsFunc(j.Spec.Domains, j.Serves) && slices.Contains(j.Spec.DomainPorts(), port)
}

// CompareAges orders jobs by their creation, the oldest first, and then by name.
func CompareAges(a, b *Job) int {
	return cmp.Or(cmp.Compare(a.Incarnation(), b.Incarnation()), CompareJobs(a, b))
}
