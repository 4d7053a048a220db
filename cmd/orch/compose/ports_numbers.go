package compose

// This file chooses the published number of a port for which the files give none, or a range.

import (
	"cmp"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// highPorts is the range for ports without a published number. It lies between the node's loopback ports for services, and the ports that
// Linux uses for outgoing connections.
var highPorts = portRange{30000, 32767}

// A portKey is a published number with its protocol.
type portKey struct {
	number   int
	protocol string
}

func keyOf(port api.Port) portKey { return portKey{port.Published, cmp.Or(port.Protocol, "tcp")} }

// A portSet has the published ports that are taken.
type portSet map[portKey]bool

func (s portSet) addJobs(jobs ...api.Job) {
	for _, job := range jobs {
		for _, port := range job.Ports {
			s[keyOf(port)] = true
		}
	}
}

// addWritten adds the ports for which the services give one number.
func (s portSet) addWritten(services types.Services) {
	for _, service := range services {
		for _, c := range service.Ports {
			if number, err := strconv.Atoi(c.Published); err == nil {
				s[portKey{number, cmp.Or(c.Protocol, "tcp")}] = true
			}
		}
	}
}

// A portRange has the numbers from first to last.
type portRange struct{ first, last int }

// firstFree returns the first port of r that is not taken. It skips offset numbers, and wraps around at the end.
func (r portRange) firstFree(protocol string, offset int, taken portSet) (portKey, bool) {
	size := r.last - r.first + 1
	for i := range size {
		if key := (portKey{r.first + (offset+i)%size, protocol}); !taken[key] {
			return key, true
		}
	}
	return portKey{}, false
}

// portNumbers chooses the published numbers for one service.
type portNumbers struct {
	service  *Service
	deployed []api.Port // the ports whose numbers the service may keep
	planned  portSet    // what the plan needs so far
	taken    portSet    // what a new number must avoid
}

func (p part) newPortNumbers() *portNumbers {
	if len(p.Ports) == 0 {
		return nil
	}

	n := &portNumbers{service: p.made, planned: portSet{}}
	if !p.deployed.OneOff { // a one-off command runs beside its service
		n.deployed = p.deployed.Jobs[p.job.Name].Ports
	}
	n.planned.addWritten(p.Services)
	n.planned.addJobs(p.plan.Jobs()...)

	// Stopped jobs and disabled services count too, so that they can start later.
	n.taken = maps.Clone(n.planned)
	n.taken.addWritten(p.DisabledServices)
	n.taken.addJobs(p.deployed.Others...)
	n.taken.addJobs(slices.Collect(maps.Values(p.deployed.Jobs))...)
	return n
}

// choose returns the published number for c. If the files leave a choice, it is the number that the deployed service has, or else a free
// one.
func (n *portNumbers) choose(c types.ServicePortConfig) (int, error) {
	from, to, isRange := strings.Cut(cmp.Or(c.Published, "0"), "-")
	first, err := strconv.Atoi(from)
	if err != nil || first != 0 && !isRange {
		return first, err
	}

	// The search starts at a hash of the name, so that a service gets the same number in a dry run and after it was removed.
	allowed, candidates := portRange{1, 65535}, highPorts
	offset := int(crc32.ChecksumIEEE([]byte(n.service.Job.Name))>>16) + int(c.Target%65536)
	if isRange {
		last, err := strconv.ParseUint(to, 10, 16)
		if err != nil {
			return 0, err
		}
		allowed = portRange{first, max(first, int(last))}
		candidates, offset = allowed, 0
	}

	protocol := cmp.Or(c.Protocol, "tcp")
	for _, port := range n.deployed {
		isSame := port.Target == int(c.Target) && keyOf(port).protocol == protocol
		if isSame && allowed.first <= port.Published && port.Published <= allowed.last && !n.planned[keyOf(port)] {
			n.planned[keyOf(port)] = true
			return port.Published, nil
		}
	}

	key, ok := candidates.firstFree(protocol, offset, n.taken)
	if !ok {
		return candidates.last, nil // the deploy reports who has it
	}
	n.planned[key], n.taken[key] = true, true
	if n.service.newPorts == nil {
		n.service.newPorts = map[portKey]portRange{}
	}
	n.service.newPorts[key] = candidates
	return key.number, nil
}

// IsNewPort reports whether the plan has chosen the number of that port of s, and can still choose another.
func (s Service) IsNewPort(port api.Port) bool {
	_, isNew := s.newPorts[keyOf(port)]
	return isNew
}

// MoveNewPorts gives another number to each new port of s that another of the jobs has, and reports whether it has changed any. It changes
// the ports in place, so that copies of s see the new numbers.
func (s Service) MoveNewPorts(jobs []api.Job) (moved bool) {
	others := portSet{}
	others.addJobs(slices.DeleteFunc(slices.Clone(jobs), func(job api.Job) bool { return job.Name == s.Job.Name })...)
	taken := maps.Clone(others)
	taken.addJobs(s.Job)

	for old, candidates := range maps.Clone(s.newPorts) {
		if !others[old] {
			continue
		}

		// The search starts at random, because the other deploy may be moving its port too.
		key, ok := candidates.firstFree(old.protocol, rand.IntN(65536), taken)
		if !ok {
			continue
		}
		for i, port := range s.Job.Ports {
			if keyOf(port) == old {
				s.Job.Ports[i].Published = key.number
			}
		}
		delete(s.newPorts, old)
		s.newPorts[key], taken[key], moved = candidates, true, true
	}
	return moved
}
