package record

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/runtime"
)

// IngressOwners returns which job has each port of all nodes. If several jobs have come to want one, as in a
// partition, the oldest that is to run has it.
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

// ShouldRun reports whether the job is to have tasks.
func (j *Job) ShouldRun() bool { return !j.Removed && !j.Stopped && j.Spec.Replicas > 0 }

// WhyUnhealthy says why an attempt that runs is not healthy, or nil.
func (a *Assignment) WhyUnhealthy() *reason.Reason {
	switch a.Health {
	case "", runtime.Healthy:
		return nil
	case runtime.HealthStarting:
		return reason.New(reason.Unchecked)
	}
	return reason.New(reason.OfHealth, a.Health)
}

// maxListens is how many ports the record of a task names. The lowest count.
const maxListens = 100

// ListensOn returns Assignment.Listens for container c of the attempt. As long as the driver does not
// say on which ports c listens, the record stays as it is. If the driver cannot know, since c is not in
// the network of the services, these are the ports that the job publishes.
func (a *Assignment) ListensOn(c *runtime.Container) string {
	ports := slices.Clone(c.Listens)
	switch {
	case c.Listens != nil:
	case !c.Address.IsValid():
		for _, p := range c.Labels.Ports {
			if cmp.Or(p.Protocol, "tcp") == "tcp" {
				ports = append(ports, uint16(cmp.Or(p.Target, p.Published)))
			}
		}
		slices.Sort(ports)
	case a.ContainerID == c.ID:
		return a.Listens
	}
	ports = slices.Compact(ports)
	words := make([]string, 0, len(ports))
	for _, p := range ports[:min(len(ports), maxListens)] {
		words = append(words, strconv.Itoa(int(p)))
	}
	return strings.Join(words, " ")
}

// ParsePorts reads Assignment.Listens. It leaves out what is no port, as a later release may write.
func ParsePorts(listens string) []int {
	out := []int{}
	for _, word := range strings.Fields(listens) {
		if n, err := strconv.ParseUint(word, 10, 16); err == nil && n > 0 {
			out = append(out, int(n))
		}
	}
	return out
}
