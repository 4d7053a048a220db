package mesh

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/taskname"
)

// The name tasks.SERVICE has one address for each task of the service, as in Swarm. NUMBER.tasks.SERVICE has the address of one task.
//
// A slot can have two addresses. Members of a cluster have to reach each other before they can become healthy, so the address of "db.0"
// leads to an unready task too. Numbered names resolve to it, and so does tasks.db for the tasks of db. Other clients of tasks.db get the
// address of "db.0/ready". It has no listener while the task is unready, so that they are refused, and try the next address.
// While no task is ready, both addresses lead to the task, because the members of a cluster may belong to several services.

// readyOnly is the suffix of a slot whose address leads only to a ready task, if the service has any.
const readyOnly = "/ready"

// A Roster has what the names of tasks depend on, apart from the services.
type Roster struct {
	Replicas func(job string) int // how many numbered tasks a job should have; must be safe for concurrent use
	Down     map[api.NodeID]bool  // the nodes that take no connections
}

// tasksTTL is the TTL in seconds of DNS answers for tasks.SERVICE. It is short, since tasks come and go.
const tasksTTL = 5

// slotOf returns "db.0" for the attempt "db.0@2". All attempts at a task have the same address.
func slotOf(attempt string) string {
	slot, _, _ := strings.Cut(attempt, "@")
	return slot
}

// listedSlots returns the slots, such as "db.0", whose addresses the task asker gets for the name tasks.SERVICE:
// the ready ones, and its own if it is a task of s. If none is ready, as with programs that listen on no port, it
// returns all that have a node. For a task of another job, the slots end in readyOnly.
func listedSlots(s *api.NamedService, asker Task) (slots []string) {
	some := slices.ContainsFunc(s.Tasks, func(t api.ServiceTask) bool { return t.Ready })
	for _, t := range s.Tasks {
		if t.Ready || !some {
			slots = append(slots, slotOf(t.Task))
		}
	}

	if asker.Job == s.Job {
		slots = append(slots, slotOf(asker.ID))
	} else {
		for i := range slots {
			slots[i] += readyOnly
		}
	}

	slices.Sort(slots)
	return slices.Compact(slots)
}

// slotsNamed returns the slots whose addresses the task asker gets for a name of the tasks of s. A numbered name resolves even while its
// task has no node, because members of a cluster resolve each other as they start, and some exit if a name is unknown.
func (p *plan) slotsNamed(name string, s *api.NamedService, asker Task) []string {
	number, _, _ := taskname.Cut(strings.ToLower(name))
	if number == "" {
		return listedSlots(s, asker)
	}

	slot := s.Job + "." + number
	id, err := api.ParseTaskID(slot)
	isWanted := err == nil && id.Index < p.roster.Replicas(s.Job)
	isPlaced := slices.ContainsFunc(s.Tasks, func(t api.ServiceTask) bool { return slotOf(t.Task) == slot })
	if isWanted || isPlaced || slot == slotOf(asker.ID) {
		return []string{slot}
	}
	return nil
}

// addTasks adds to p the addresses that tasks have in b, and the ports on which these tasks take connections and datagrams.
func (p *plan) addTasks(b *addressBook, now time.Time) {
	for slot, e := range b.Tasks {
		if e.inUse(now) {
			p.tasks[slot] = e.Address
		}
	}

	// An address leads to the slot's ready instance, or else to its newest one, which is listed last. A task on a node that is down
	// refuses clients, so that they try the next member.
	for s := range p.withTaskAddresses(b) {
		noneIsReady := !slices.ContainsFunc(s.Tasks, func(t api.ServiceTask) bool { return t.Ready })
		for _, t := range s.Tasks {
			isReachable := t.Ready || !p.roster.Down[t.Node]
			if isReachable {
				p.offerInstance(slotOf(t.Task), t)
			}
			if t.Ready || t.AwaitsPort || isReachable && noneIsReady {
				p.offerInstance(slotOf(t.Task)+readyOnly, t)
			}
		}
	}

	for slot, t := range p.instances {
		job, _, _ := strings.Cut(slot, ".")
		for k, ports := range map[endpointKind][]int{serviceTCP: t.Ports, serviceUDP: t.UDPPorts} {
			for _, port := range ports {
				p.endpoints[endpoint{k, netip.AddrPortFrom(p.tasks[slot], uint16(port))}] = target{job: job, slot: slot, port: port}
			}
		}
	}
}

// offerInstance has a slot's address lead to t, unless it already leads to a ready instance.
func (p *plan) offerInstance(slot string, t api.ServiceTask) {
	if p.tasks[slot].IsValid() && !p.instances[slot].Ready {
		p.instances[slot] = t
	}
}

// filterSlot returns a copy of s that has only the instance to which a slot's address leads. That instance counts as ready.
func (p *plan) filterSlot(s *api.NamedService, slot string) *api.NamedService {
	t, found := p.instances[slot]
	one := *s
	one.Tasks, one.Ports, one.UDPPorts = nil, t.Ports, t.UDPPorts
	if found {
		t.Ready = true
		one.Tasks = []api.ServiceTask{t}
	}
	return &one
}

// assignTaskAddresses gives tasks their addresses, and returns the plan with them. As with services, a task gets one only when
// somebody asks for it.
func (m *Mesh) assignTaskAddresses(slots []string) *plan {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, slot := range slots {
		touch(m.book.Tasks, slot, time.Now())
	}
	m.apply()
	return m.plan.Load()
}

// answerTasks returns the answer to a query for tasks.SERVICE or NUMBER.tasks.SERVICE, with the addresses in random order. A task of the
// service finds its own address among them, so that it can tell itself from the others.
func (m *Mesh) answerTasks(p *plan, s *api.NamedService, asker Task, q *dns.Msg) *dns.Msg {
	ask := q.Question[0]
	msg := reply(q, dns.RcodeSuccess)
	msg.Authoritative = true
	slots := p.slotsNamed(ask.Name, s, asker)
	if len(slots) == 0 {
		msg.Rcode = dns.RcodeNameError
		return msg
	}
	if ask.Qtype != dns.TypeA || ask.Qclass != dns.ClassINET {
		return msg
	}
	if slices.ContainsFunc(slots, func(slot string) bool { _, asked := p.tasks[slot]; return !asked }) {
		p = m.assignTaskAddresses(slots)
	}
	rand.Shuffle(len(slots), func(i, j int) { slots[i], slots[j] = slots[j], slots[i] })
	for _, slot := range slots {
		address := p.tasks[slot]
		if slot == slotOf(asker.ID) {
			address = asker.Address
		}
		if address.IsValid() {
			msg.Answer = append(msg.Answer, record(ask, address, tasksTTL))
		}
	}
	if len(msg.Answer) == 0 { // all addresses are in use
		msg.Rcode = dns.RcodeServerFailure
	}
	return msg
}
