package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
)

// This file puts hosts behind NAT. A host in a home network dials servers and the hosts of its own home, and only these
// dial it. Between different networks, messages and gossip pass only over a connection. A home opens one to a server,
// and two homes get one through a relay: a server with which both are connected.

const (
	redial     = 10 * time.Second // the longest that a home takes to dial a server again
	relayAfter = 2 * time.Second  // how long two homes dial each other before they ask a relay
	natSilence = 3 * time.Second  // after which a connection between networks is closed if nothing gets through
)

// A natConn is the connection between two hosts in different networks, or the effort to get one.
type natConn struct {
	open   bool
	relay  *host         // nil if the connection is direct
	dialAt time.Duration // when the next try is due, while it is not open; 0 if none is planned
	worked time.Duration // when something last got through
}

// behindNAT makes the first hosts servers, and puts the others into two or three homes. It returns by when all are up and have found
// each other.
func (p *Plan) behindNAT(rng *rand.Rand, servers int) time.Duration {
	homes := 2 + rng.IntN(2)
	p.Nodes = servers + homes + rng.IntN(2)
	p.homes = make([]int, p.Nodes)
	for i := servers; i < p.Nodes; i++ {
		p.homes[i] = 1 + (i-servers)%homes
	}
	return time.Duration(p.Nodes)*time.Second + 2*relayAfter + 2*time.Second
}

// dials reports whether h can open a connection to o.
func (h *host) dials(o *host) bool { return o.home == 0 || o.home == h.home }

// natConn returns the state of the connection between two hosts in different networks.
func (s *Sim) natConn(a, b *host) *natConn {
	pair := [2]int{min(a.index, b.index), max(a.index, b.index)}
	if s.natConns[pair] == nil {
		s.natConns[pair] = &natConn{}
	}
	return s.natConns[pair]
}

// crosses reports whether NAT lets messages from one host to another.
func (s *Sim) crosses(from, to *host) bool {
	if from.home == to.home {
		return true
	}
	c := s.natConn(from, to)
	if !c.open || c.relay == nil {
		return c.open
	}
	return c.relay.awake() && s.uncut(from, c.relay) && s.uncut(c.relay, to)
}

// updateNATConns opens the connections between networks that are due, and closes those that have been silent.
func (s *Sim) updateNATConns() {
	for i, a := range s.hosts {
		for _, b := range s.hosts[:i] {
			if a.home == b.home {
				continue
			}
			c := s.natConn(a, b)
			switch {
			case !c.open:
				s.dialAcross(a, b, c)
			case s.linked(a, b):
				c.worked = s.now
			case s.now-c.worked >= natSilence:
				s.closeNATConn(a, b)
			}
		}
	}
}

// dialAcross takes the next step towards c, the connection between a and b.
func (s *Sim) dialAcross(a, b *host, c *natConn) {
	direct := a.dials(b) || b.dials(a)
	switch {
	case !a.awake() || !b.awake() || !s.uncut(a, b) || !s.uncut(b, a):
		c.dialAt = 0
		return
	case c.dialAt > 0:
	case !direct:
		c.dialAt = s.now + relayAfter
	case c.worked > 0: // the first call, of a node that joins, comes at once
		c.dialAt = s.now + s.upTo(redial)
	}
	if s.now < c.dialAt {
		return
	}
	var relay *host
	var route members.Route
	if !direct {
		relays := slices.DeleteFunc(slices.Clone(s.hosts), func(r *host) bool {
			return r.home != 0 || !r.awake() || !s.linked(a, r) || !s.linked(b, r)
		})
		if len(relays) == 0 {
			c.dialAt = 0
			return
		}
		relay = relays[s.rng.IntN(len(relays))]
		route.Via = string(relay.id)
		s.note("relay", relay.name, a.name, b.name)
	}
	*c = natConn{open: true, relay: relay, worked: s.now}
	for _, ends := range [][2]*host{{a, b}, {b, a}} {
		route.Undialable = !ends[0].dials(ends[1])
		ends[0].agent.link(ends[1].id).route = route
	}
}

// closeNATConn closes the connection between two hosts in different networks, and tells their agents.
func (s *Sim) closeNATConn(a, b *host) {
	s.natConn(a, b).open = false
	for _, ends := range [][2]*host{{a, b}, {b, a}} {
		if from, to := ends[0].agent, ends[1].agent; from != nil && to != nil {
			from.after(s.upTo(10*time.Millisecond), func() { from.disconnected(to.id, to.boot) })
		}
	}
}

// closeNATConnsOf closes the connections between networks of which h, whose agent has ended, was an end or the relay.
func (s *Sim) closeNATConnsOf(h *host) {
	for i, a := range s.hosts {
		for _, b := range s.hosts[:i] {
			if a.home == b.home {
				continue
			}
			if c := s.natConn(a, b); c.open && (a == h || b == h || c.relay == h) {
				s.closeNATConn(a, b)
			}
		}
	}
}
