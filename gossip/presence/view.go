package presence

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/runtime/util/timing"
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

// Dead reports whether the fast detector has found a node dead before Serf did, why, and since
// when. It says nothing about nodes that Serf has declared failed or left.
func (m *Membership) Dead(id string) (dead bool, why string, since time.Time) {
	if m.detector == nil {
		return false, "", time.Time{}
	}
	return m.detector.dead(id)
}

// Isolated reports whether this node is probably cut off from the others. There are two signs: its
// probes fail and it receives nothing, although it is not overloaded; or it knows other nodes, and
// none of them is alive.
func (m *Membership) Isolated() bool {
	if m.serf == nil {
		return false
	}
	if m.serf.Memberlist().GetHealthScore() >= isolatedScore && !m.isLate() && m.hearsNobody() {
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
	return ok && !mem.Standing.Excluded()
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

// refreshLoop reads the members when Serf says that one has come or gone, and notifies everybody who depends on
// them. Only this goroutine does so, so that nobody gets older news after newer.
func (m *Membership) refreshLoop(ctx context.Context) {
	slow := timing.NewTicker(refreshInterval)
	defer slow.Stop()
	told := -1
	var warned time.Time
	for {
		began := time.Now()
		m.refresh()
		if addr := m.cloneOfSelf(); addr.IsValid() && time.Since(warned) >= time.Minute {
			warned = time.Now()
			m.log.WithField("addr", addr).
				Error("another machine uses the key of this node, as after a machine was cloned or its data directory copied: the other nodes " +
					"take the two for one. On the copy, stop the agent, move its data directory away, and run orch join PEER")
		}
		m.mu.Lock()
		version := m.version
		m.mu.Unlock()
		if version != told {
			told = version
			m.notify()
		}
		// While many nodes join or fail, one reading serves for many of them.
		timing.Sleep(ctx, min(refreshShare*time.Since(began), maxRefreshPause))
		if !m.awaitChange(ctx, slow.C()) {
			return
		}
	}
}

// awaitChange returns when all members have to be read again, and reports whether ctx goes on. Until then it stores the new tags of single
// members.
func (m *Membership) awaitChange(ctx context.Context, tick <-chan time.Time) bool {
	for {
		select {
		case <-ctx.Done():
			return false
		case updated := <-m.serfUpdated:
			if m.updateTags(updated) {
				continue
			}
		case <-tick:
		case <-m.serfChanged:
		}
		for range len(m.serfUpdated) { // Serf has these changes already
			<-m.serfUpdated
		}
		return true
	}
}

// cloneOfSelf returns the address of another agent that runs with the key of this node, if there is
// one. An earlier boot of this node can seem to be alive, too, but not for long.
func (m *Membership) cloneOfSelf() netip.AddrPort {
	self, all := m.Self(), m.Members()
	for _, mem := range all {
		if mem.ID == m.cfg.ID && mem.Status == members.Alive && mem.GossipAddr() != self.GossipAddr() &&
			time.Since(mem.Since) > 3*m.cfg.Profile.DetectionTime(len(all)) {
			return mem.GossipAddr()
		}
	}
	return netip.AddrPort{}
}

func (m *Membership) notify() {
	m.followRoutes()
	others := m.toConnect()
	if m.detector != nil {
		alive := make(map[string]string, len(others))
		for id, mem := range others {
			alive[id] = mem.Boot
		}
		m.detector.members(alive, m.cfg.Profile.DetectionTime(len(others)+1))
		wakeUp(m.connector.wake)
	}
	wakeUp(m.redialNow)
	m.cfg.OnChange()
}

// readSerf returns the members that Serf knows, by their Serf names.
func (m *Membership) readSerf() map[string]members.Member {
	found := map[string]members.Member{}
	for _, s := range m.serf.Members() {
		mem, ok := parseMember(s)
		if !ok {
			m.log.WithField("name", s.Name).Debug("ignored a member that is not a node of orch")
			continue
		}
		if mem.Status == members.Left && m.cfg.HasLeft != nil && !m.cfg.HasLeft(mem.ID) {
			mem.Status = members.Failed
		}
		found[s.Name] = mem
	}
	return found
}

// refresh reads the members from Serf, and notes what has changed.
func (m *Membership) refresh() {
	m.refreshMu.Lock()
	defer m.refreshMu.Unlock()
	now, fresh := time.Now(), m.readSerf()
	m.markRivals(fresh, now)
	m.storeNames(members.Newest(m.counted(fresh)))
	m.mu.Lock()
	defer m.mu.Unlock()
	changed := len(fresh) != len(m.members)
	for name, mem := range fresh {
		old, known := m.members[name]
		justFailed := mem.Status == members.Failed && known && old.Status == members.Alive
		if justFailed && (m.isHeard(mem, now) || m.keepAlive(mem)) {
			mem.Status = members.Alive
		} else {
			m.overload.Forget(name)
		}
		if known && old.Equal(mem) {
			fresh[name] = old
			continue
		}
		changed = true
		m.revisions++
		mem.Since, mem.Revision = now, m.revisions
		if known && old.Status == mem.Status {
			mem.Since = old.Since
		} else if mem.ID != m.cfg.ID {
			m.log.WithFields(logrus.Fields{"node": m.NameOf(mem.ID), "boot": mem.Boot, "addr": mem.GossipAddr()}).
				Info(statusNews(mem, fresh))
		}
		fresh[name] = mem
	}
	m.members = fresh
	if changed {
		m.cached = nil
	}
	if len(m.incompatible) > 0 {
		m.forgetCompatible(alive(m.counted(fresh)))
	}
	if changed {
		m.version++
		wakeUp(m.serfChanged)
	}
}

// statusNews returns what is logged when mem, which is one of all, has a new status. Gossip gives a boot up only some seconds after a
// reload or a restart, when its node is long back.
func statusNews(mem members.Member, all map[string]members.Member) string {
	if mem.Status == members.Failed {
		for _, other := range all {
			if other.ID == mem.ID && other.Status == members.Alive {
				return "member goes on with another boot"
			}
		}
	}
	return fmt.Sprintf("member is %s", mem.Status)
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

// addressesToDial returns the addresses at which nodes may be found that are not alive. First come the latest
// addresses of such nodes in the peer book, the seeds, and what the DNS says of them; then the earlier addresses
// of these nodes. A node that is alone also dials the addresses by which it once joined the cluster. Addresses in
// known, which are those of living members and of removed nodes, are left out.
func (m *Membership) addressesToDial(living map[string]members.Member, known map[netip.AddrPort]bool) []string {
	var last, earlier []string
	alone := len(m.livingOthers()) == 0
	m.bookMu.Lock()
	for id, p := range m.book.peers {
		if _, ok := living[id]; ok || id == m.cfg.ID {
			continue
		}
		last = append(last, p.Addr.String())
		for _, addr := range p.Earlier {
			earlier = append(earlier, addr.String())
		}
	}
	if alone && len(last) > 0 {
		earlier = append(earlier, m.book.joined...)
	}
	seeds := m.seeds
	for _, found := range m.resolved {
		for _, addr := range found {
			last = append(last, addr.String())
		}
	}
	m.bookMu.Unlock()
	for _, seed := range seeds {
		if target, err := gossipTarget(seed); err == nil {
			last = append(last, target)
		}
	}
	slices.Sort(last)
	slices.Sort(earlier)
	listed := map[string]bool{}
	return slices.DeleteFunc(append(last, earlier...), func(addr string) bool {
		ap, err := netip.ParseAddrPort(addr)
		skip := listed[addr] || err == nil && (known[ap] || m.isSelf(ap))
		listed[addr] = true
		return skip
	})
}
