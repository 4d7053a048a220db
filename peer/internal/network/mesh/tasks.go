package mesh

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api"
)

// The name tasks.SERVICE has one address for each task of the service, as in Swarm.

// tasksTTL is the TTL in seconds of DNS answers for tasks.SERVICE. It is short, since tasks come and go.
const tasksTTL = 5

// slotOf returns "db.0" for the attempt "db.0@2". All attempts at a task have the same address.
func slotOf(attempt string) string {
	slot, _, _ := strings.Cut(attempt, "@")
	return slot
}

// listedSlots returns the slots, such as "db.0", whose addresses the task asker gets for the name tasks.SERVICE:
// the ready ones, and its own if it is a task of s. If none is ready, as with programs that listen on no port, it
// returns all that have a node.
func listedSlots(s *api.NamedService, asker Task) (slots []string) {
	some := slices.ContainsFunc(s.Tasks, func(t api.ServiceTask) bool { return t.Ready })
	for _, t := range s.Tasks {
		if t.Ready || !some {
			slots = append(slots, slotOf(t.Task))
		}
	}
	if asker.Job == s.Job {
		slots = append(slots, slotOf(asker.ID))
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}

// addTasks adds to p the addresses that the tasks of s have in b, and the ports on which these tasks take connections and
// datagrams.
func (p *plan) addTasks(s *api.NamedService, b *addressBook) {
	for _, t := range s.Tasks {
		slot := slotOf(t.Task)
		e := b.Tasks[slot]
		if e == nil {
			continue
		}
		p.tasks[slot] = e.Address
		if !t.Ready || !e.Address.IsValid() {
			continue
		}
		for k, ports := range map[endpointKind][]int{serviceTCP: t.Ports, serviceUDP: t.UDPPorts} {
			for _, port := range ports {
				p.endpoints[endpoint{k, netip.AddrPortFrom(e.Address, uint16(port))}] = target{job: s.Job, slot: slot, port: port}
			}
		}
	}
}

// filterSlot returns a copy of s that has only the attempts of one slot.
func filterSlot(s *api.NamedService, slot string) *api.NamedService {
	one := *s
	one.Tasks = nil
	for _, t := range s.Tasks {
		if slotOf(t.Task) == slot {
			one.Tasks = append(one.Tasks, t)
		}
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

// answerTasks returns the answer to a query for tasks.SERVICE, with the addresses in random order. A task of the service
// finds its own address among them, so that it can tell itself from the others.
func (m *Mesh) answerTasks(p *plan, s *api.NamedService, asker Task, q *dns.Msg) *dns.Msg {
	ask := q.Question[0]
	msg := reply(q, dns.RcodeSuccess)
	msg.Authoritative = true
	slots := listedSlots(s, asker)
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
