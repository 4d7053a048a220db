package presence

import (
	"cmp"
	"maps"
	"net/netip"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// isolatedScore is the health score of Serf at which a node may be cut off. A node that is cut off
// needs a minute or more to declare all others failed, but its score rises within about 2 s.
const isolatedScore = 3

// Self returns this boot as the other nodes see it.
func (m *Membership) Self() members.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.members[serfName(m.cfg.ID, m.cfg.Boot)]
}

// GossipPort returns the port in use, both TCP and UDP; 0 before Open.
func (m *Membership) GossipPort() int { return m.Self().GossipPort }

// Dead reports whether a node has been found dead before Serf did, why, and since when. It says
// nothing about nodes that Serf has declared failed or left.
func (m *Membership) Dead(id string) (dead bool, why string, since time.Time) {
	if m.detector == nil {
		return false, "", time.Time{}
	}

	dead, why, since = m.detector.dead(id)
	if dead {
		return true, why, since
	}
	if halted := m.haltedSince(id); halted != nil {
		return true, "not responding to gossip", *halted
	}
	return false, "", time.Time{}
}

// Isolated reports whether this node is probably cut off from the others. There are two signs: its
// probes fail and it receives nothing, although it is not overloaded; or it knows other nodes, and
// none of them is alive.
func (m *Membership) Isolated() bool {
	if m.serf == nil {
		return false
	}
	if m.probesFail() && m.hearsNobody() {
		return true
	}
	known := map[string]bool{}
	m.bookMu.Lock()
	for id := range m.book.peers {
		known[id] = true
	}
	m.bookMu.Unlock()
	for id, mem := range m.Newest() {
		switch {
		case id == m.cfg.ID:
		case mem.Status == members.Left:
			delete(known, id)
		case mem.Status == members.Alive:
			if dead, _, _ := m.Dead(id); !dead {
				return false
			}
			known[id] = true
		default:
			known[id] = true
		}
	}
	delete(known, m.cfg.ID)
	return len(known) > 0
}

// HasLostContact reports whether the first sign of [Membership.Isolated] is certain. Unlike a silence, it also appears if the other
// members are far away or hang.
func (m *Membership) HasLostContact() bool {
	return m.serf != nil && m.transport != nil && m.probesFail() && m.hearsNobody()
}

// probesFail reports whether several of this node's probes have failed, although it is not overloaded.
func (m *Membership) probesFail() bool { return m.serfIsSlowed() && !m.IsOverloaded() }

// serfIsSlowed reports whether several of this node's probes have failed. Serf then probes less often.
func (m *Membership) serfIsSlowed() bool {
	return m.serf.Memberlist().GetHealthScore() >= isolatedScore
}

// hearsNobody reports whether no packet has arrived at the gossip port for the time of three
// probes. With a custom transport this is unknown, and it returns true.
func (m *Membership) hearsNobody() bool {
	return m.transport == nil || time.Since(time.Unix(0, m.transport.lastPacket.Load())) > 3*m.cfg.Profile.memberlist().ProbeInterval
}

// Knows reports whether Serf lists this boot of a node, and it is not excluded as a clone.
func (m *Membership) Knows(id, boot string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	mem, ok := m.members[serfName(id, boot)]
	return ok && !mem.CloneStatus.Excluded()
}

// newestBoot returns the current boot of a node: a living one if there is any, and among several the last to
// start.
func (m *Membership) newestBoot(id string) (members.Member, bool) {
	mem, ok := m.Newest()[id]
	return mem, ok
}

// livingOthers returns the living members without this node.
func (m *Membership) livingOthers() map[string]members.Member {
	living := alive(m.Members())
	delete(living, m.cfg.ID)
	return living
}

// othersNotLeft returns the other members that are alive or have failed. A node that is joining knows only members that have just been
// alive, and may take them for failed because their packets do not arrive.
func (m *Membership) othersNotLeft() map[string]members.Member {
	others := maps.Clone(m.Newest())
	maps.DeleteFunc(others, func(id string, mem members.Member) bool { return id == m.cfg.ID || mem.Status == members.Left })
	return others
}

// VersionsOf returns the protocol versions that a node speaks, if the node is known.
func (m *Membership) VersionsOf(id string) (wire.Versions, bool) {
	mem, ok := m.newestBoot(id)
	return mem.Versions, ok
}

// NameOf returns the name of a node, or its ID if the name is not known. It can be called with any
// lock held.
func (m *Membership) NameOf(id string) string { return cmp.Or((*m.names.Load())[id], id) }

// storeNames stores the names of the nodes for NameOf.
func (m *Membership) storeNames(nodes map[string]members.Member) {
	names := make(map[string]string, len(nodes))
	for id, mem := range nodes {
		names[id] = mem.Tags[members.TagName]
	}
	m.names.Store(&names)
}

// AddrOf returns the address of a node. It is invalid if the node is not known.
func (m *Membership) AddrOf(id string) netip.Addr {
	mem, _ := m.newestBoot(id)
	return mem.Addr
}

// alive returns the newest boot of each node that is alive.
func alive(all []members.Member) map[string]members.Member {
	living := members.Newest(all)
	maps.DeleteFunc(living, func(_ string, mem members.Member) bool { return mem.Status != members.Alive })
	return living
}

// isSelf reports whether addr is this node's own gossip port.
func (m *Membership) isSelf(addr netip.AddrPort) bool {
	self := m.Self()
	if int(addr.Port()) != self.GossipPort {
		return false
	}
	everywhere := m.cfg.Transport == nil && !boundAddr(m.cfg.Bind).IsValid()
	return addr.Addr() == self.Addr || addr.Addr().String() == m.cfg.Bind || everywhere && OwnAddress(addr.Addr())
}
