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

// tasksTTL is the number of seconds for which a client may keep the answer for such a name. It is short, since tasks come
// and go.
const tasksTTL = 5

// slotOf returns "db.0" for the attempt "db.0@2". All attempts at a task have the same address.
func slotOf(attempt string) string {
	slot, _, _ := strings.Cut(attempt, "@")
	return slot
}

// listed returns the tasks, such as "db.0", whose addresses an asker gets for the name tasks.SERVICE. These are the ready
// ones, and the asker itself if it is a task of s. If none is ready, as with programs that listen on no port, they are all
// that have a node.
func listed(s *api.NamedService, asker Task) (slots []string) {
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
func (p *plan) addTasks(s *api.NamedService, b *book) {
	for _, t := range s.Tasks {
		slot := slotOf(t.Task)
		e := b.Tasks[slot]
		if e == nil {
			continue
		}
		if p.tasks[slot] = e.Address; !t.Ready || !e.Address.IsValid() {
			continue
		}
		for k, ports := range map[kind][]int{toTasks: t.Ports, datagrams: t.UDPPorts} {
			for _, port := range ports {
				p.places[place{k, netip.AddrPortFrom(e.Address, uint16(port))}] = target{job: s.Job, slot: slot, port: port}
			}
		}
	}
}

// only returns s with the attempts at one of its tasks, and no others.
func only(s *api.NamedService, slot string) *api.NamedService {
	one := *s
	one.Tasks = nil
	for _, t := range s.Tasks {
		if slotOf(t.Task) == slot {
			one.Tasks = append(one.Tasks, t)
		}
	}
	return &one
}

// giveTasks gives tasks their addresses, and returns the plan with them. As with services, a task gets one only when
// somebody asks for it.
func (n *Names) giveTasks(slots []string) *plan {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, slot := range slots {
		touch(n.book.Tasks, slot, time.Now())
	}
	n.apply()
	return n.plan.Load()
}

// answerTasks returns the answer to a query for tasks.SERVICE, with the addresses in random order. A task of the service
// finds its own address among them, so that it can tell itself from the others.
func (n *Names) answerTasks(p *plan, s *api.NamedService, asker Task, q *dns.Msg) *dns.Msg {
	ask := q.Question[0]
	m := reply(q, dns.RcodeSuccess)
	m.Authoritative = true
	slots := listed(s, asker)
	if len(slots) == 0 {
		m.Rcode = dns.RcodeNameError
		return m
	}
	if ask.Qtype != dns.TypeA || ask.Qclass != dns.ClassINET {
		return m
	}
	if slices.ContainsFunc(slots, func(slot string) bool { _, asked := p.tasks[slot]; return !asked }) {
		p = n.giveTasks(slots)
	}
	rand.Shuffle(len(slots), func(i, j int) { slots[i], slots[j] = slots[j], slots[i] })
	for _, slot := range slots {
		address := p.tasks[slot]
		if slot == slotOf(asker.ID) {
			address = asker.Address
		}
		if address.IsValid() {
			m.Answer = append(m.Answer, record(ask, address, tasksTTL))
		}
	}
	if len(m.Answer) == 0 { // all addresses are in use
		m.Rcode = dns.RcodeServerFailure
	}
	return m
}
