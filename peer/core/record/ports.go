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

// maxOpenPorts is how many ports Assignment.OpenPorts names at most.
const maxOpenPorts = 100

// OpenPortsOf returns the TCP ports on which the task's container can be reached, formatted for the OpenPorts field.
func (a *Assignment) OpenPortsOf(job *Job, container *runtime.Container) string {
	if container.Listens != nil {
		return formatPorts(portsToList(job, container.Listens))
	}

	// The driver cannot see the ports of a container outside the service network.
	if !container.Address.IsValid() {
		return formatPorts(assumedPorts(job, container))
	}

	// The driver has not reported any ports, so keep what was recorded for this container.
	if a.ContainerID == container.ID {
		return a.OpenPorts
	}
	return ""
}

// portsToList returns a copy of the open ports, limited to maxOpenPorts. The ports that the job names take precedence over lower ones,
// because alerts, updates and domains look for them in the list. The job may be nil.
func portsToList(job *Job, open []uint16) []uint16 {
	if len(open) <= maxOpenPorts || job == nil {
		return slices.Clone(open)
	}

	targets := explicitDomainPorts(&job.Spec)
	for _, port := range job.Spec.Ports {
		targets = append(targets, uint16(ContainerPortOf(port)))
	}

	var named, others []uint16
	for _, port := range open {
		if slices.Contains(targets, port) {
			named = append(named, port)
		} else {
			others = append(others, port)
		}
	}
	return slices.Concat(named, others)[:maxOpenPorts]
}

// assumedPorts returns the ports on which a container should listen: those behind its published TCP ports, and those
// of its domains. It omits the ports that the driver knows to be unopened.
func assumedPorts(job *Job, container *runtime.Container) []uint16 {
	var ports []uint16
	for _, port := range container.Labels.Ports {
		if IsTCP(port) && !slices.Contains(container.Unopened, uint16(port.Published)) {
			ports = append(ports, uint16(ContainerPortOf(port)))
		}
	}
	for _, port := range job.DomainPortsOnNode(container) {
		if !slices.Contains(container.Unopened, port) {
			ports = append(ports, port)
		}
	}
	return ports
}

// ProcessPorts returns the TCP ports of the node at which clients are connected to a process with
// that spec. It returns nil for a container.
func ProcessPorts(spec *api.Job) []uint16 {
	if spec.Driver != "process" {
		return nil
	}

	ports := explicitDomainPorts(spec)
	for _, port := range spec.HostPorts() {
		if IsTCP(port) {
			ports = append(ports, uint16(port.Published))
		}
	}
	return ports
}

// formatPorts formats ports as a sorted list such as "80 443", keeping only the lowest maxOpenPorts. It modifies the slice.
func formatPorts(ports []uint16) string {
	slices.Sort(ports)
	unique := slices.Compact(ports)
	if len(unique) > maxOpenPorts {
		unique = unique[:maxOpenPorts]
	}

	words := make([]string, 0, len(unique))
	for _, port := range unique {
		words = append(words, strconv.Itoa(int(port)))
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

// ParsePorts parses a port list such as "80 443", as in Assignment.OpenPorts. It skips other words, which a newer version of orch may
// write.
func ParsePorts(listens string) []int {
	ports := []int{}
	for word := range strings.FieldsSeq(listens) {
		port, err := strconv.ParseUint(word, 10, 16)
		if err != nil || port == 0 {
			continue
		}
		ports = append(ports, int(port))
	}
	return ports
}

// LacksOldPorts reports whether the task has yet to open a port that is open in the container it replaces. The old
// container keeps running until then, so that no request fails.
func (a *Assignment) LacksOldPorts() bool {
	oldInstance := a.OldInstance
	if oldInstance == nil {
		return false
	}
	if a.OwnsNetwork {
		return false // the old ports may belong to sidecars
	}

	// A new template may use different ports, so any open port is enough.
	templateChanged := oldInstance.Hash != a.Hash
	if templateChanged && a.OpenPorts != "" {
		return false
	}

	open := ParsePorts(a.OpenPorts)
	for _, port := range ParsePorts(oldInstance.OpenPorts) {
		if !slices.Contains(open, port) {
			return true
		}
	}
	return false
}

// MissingPort returns a required container port that the task has not opened yet, or 0 if there is none. A port is required if the old
// instance served it as a published port, for a domain, or for forward-auth.
func (a *Assignment) MissingPort(spec *api.Job) int {
	required := ParsePorts(a.RequiredPorts)
	open := ParsePorts(a.OpenPorts)
	for _, port := range spec.Ports {
		isRequired := IsTCP(port) && slices.Contains(required, port.Published)
		target := ContainerPortOf(port)
		if isRequired && !slices.Contains(open, target) {
			return target
		}
	}

	if domain := a.MissingDomain(spec); domain.Port != 0 {
		return domain.Port
	}
	return a.MissingAuthPort()
}

// IsTCP reports whether p is a TCP port, as it is by default.
func IsTCP(p api.Port) bool { return cmp.Or(p.Protocol, "tcp") == "tcp" }

// ContainerPortOf returns the port in the container to which the published port p leads.
func ContainerPortOf(p api.Port) int { return cmp.Or(p.Target, p.Published) }

// PortsOn returns a copy of ports in which each host port without an address is bound to ip. Ingress ports stay as they are.
func PortsOn(ip string, ports []api.Port) []api.Port {
	bound := slices.Clone(ports)
	for i, port := range bound {
		if !port.Ingress() && port.HostIP == "" {
			bound[i].HostIP = ip
		}
	}
	return bound
}

// IngressOwners maps each ingress port (a port published on all nodes) to the job that owns it. If several active jobs claim a port, as
// can happen after a partition, the oldest wins. The jobs must be sorted by name.
func IngressOwners(jobs []*Job) map[int]*Job {
	owners := map[int]*Job{}
	for _, job := range jobs {
		if !job.ShouldRun() {
			continue
		}
		for _, port := range job.Spec.Ports {
			if !port.Ingress() {
				continue
			}

			// Among jobs of equal age, the first by name wins.
			owner := owners[port.Published]
			if owner == nil || job.Incarnation() < owner.Incarnation() {
				owners[port.Published] = job
			}
		}
	}
	return owners
}

// HasDomainPort reports whether the job's domains currently require the given port to be open on all nodes.
func (j *Job) HasDomainPort(port int) bool {
	return slices.ContainsFunc(j.Spec.Domains, j.Serves) && slices.Contains(j.Spec.DomainPorts(), port)
}

// CompareAges orders jobs by their creation, the oldest first, and then by name.
func CompareAges(a, b *Job) int {
	return cmp.Or(cmp.Compare(a.Incarnation(), b.Incarnation()), CompareJobs(a, b))
}
