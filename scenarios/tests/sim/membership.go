package sim

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
)

// keepalive is how long a connection stays open although nothing arrives.
const keepalive = 12 * time.Second

// silence is how long to wait for the answer of a gossip port.
const silence = 5 * time.Second

// view updates what an agent knows from gossip, and its connections.
func (a *agent) view() {
	s, changed := a.sim, false
	for _, h := range s.hosts {
		if b := h.agent; b != nil && b != a && s.reaches(a.host, h) && s.now >= a.wrong[b.id] {
			changed = a.sees(b) || changed
		}
	}
	changed = a.misses() || changed
	a.connections()
	a.watchHosts()
	if own := a.link(a.id); own.tagsVersion != a.tagsVersion {
		a.members[a.id].Tags = a.tags
		own.tagsVersion = a.tagsVersion
		changed = true
	}
	if changed {
		a.viewChanged()
	}
	a.act(a.detector.Tick(a.now()))
}

// misses marks members that have left, or that were silent for too long, and reports whether it has marked any.
func (a *agent) misses() (changed bool) {
	s := a.sim
	for _, id := range sortedKeys(a.members) {
		m := a.members[id]
		if id == a.id || m.Status != members.Alive {
			continue
		}
		h := s.byID[id]
		switch {
		case h != nil && h.left && s.reaches(a.host, h):
			m.Status = members.Left
			m.Since = a.now()
			changed = true
		case s.now < a.wrong[id], s.now-a.link(id).seen >= s.verdictAfter() && !a.spares(m):
			m.Status = members.Failed
			m.Since = a.now()
			changed = true
			a.hangUp(id)
		}
	}
	return changed
}

// sees notes that gossip has heard b, with its tags, and reports whether that is news.
func (a *agent) sees(b *agent) (changed bool) {
	l, m := a.link(b.id), a.members[b.id]
	l.seen = b.host.heard()
	a.doubts.Forget(b.boot)
	if m == nil || m.Boot != b.boot || m.Status != members.Alive {
		a.members[b.id], l.tagsVersion = a.member(members.Alive, b), b.tagsVersion
		return true
	}
	if l.tagsVersion == b.tagsVersion {
		return false
	}
	m.Tags, l.tagsVersion = b.tags, b.tagsVersion
	return true
}

// holdsAlive reports whether this node takes another one for alive.
func (a *agent) holdsAlive(id api.NodeID) bool {
	m := a.members[id]
	dead, _, _ := a.detector.Dead(string(id))
	return m != nil && m.Status == members.Alive && !dead
}

func (a *agent) viewChanged() {
	a.sorted = nil
	alive := map[string]string{}
	for id, m := range a.members {
		if id != a.id && m.Status == members.Alive {
			alive[string(id)] = m.Boot
		}
	}
	a.act(a.detector.Members(alive, detection))
	a.tickSoon()
}

// connections opens missing connections, and closes those on which nothing has arrived for long.
func (a *agent) connections() {
	for _, h := range a.sim.hosts {
		if h == a.host || h.agent == nil {
			continue
		}
		b := h.agent
		l := a.link(b.id)
		talks := a.sim.linked(a.host, h)
		switch {
		case talks && !l.connected && !h.awake():
		case talks && !l.connected:
			a.connected(b)
			b.connected(a)
		case talks:
			l.broken = 0
		case l.connected && l.broken == 0:
			l.broken = a.sim.now
		case l.connected && a.sim.now-l.broken > keepalive:
			a.disconnected(b.id, b.boot)
		}
	}
}

func (a *agent) connected(b *agent) {
	l := a.link(b.id)
	if l.connected && l.boot == b.boot {
		return
	}
	l.connected = true
	l.boot = b.boot
	l.synced = false
	l.broken = 0
	l.syncing = 0
	a.detector.Connected(string(b.id))
	a.after(a.sim.upTo(50*time.Millisecond), func() { a.sync(b.id) })
}

func (a *agent) disconnected(id api.NodeID, boot string) {
	l := a.link(id)
	if !l.connected || l.boot != boot {
		return
	}
	l.connected = false
	l.synced = false
	l.broken = 0
	l.syncing = 0
	a.act(a.detector.Disconnected(string(id)))
	a.tickSoon()
}

// hangUp closes the connection to a node that gossip calls dead.
func (a *agent) hangUp(id api.NodeID) {
	if l := a.link(id); l.connected {
		a.send(id, func(dst *agent) { dst.disconnected(a.id, a.boot) })
		a.disconnected(id, l.boot)
	}
}

// act does what the detector asks for: it dials a node, has another node dial it, or pings its
// gossip port.
func (a *agent) act(acts []members.DetectorAction) {
	for _, act := range acts {
		id := api.NodeID(act.ID)
		if act.Gossip {
			a.ping(act)
			continue
		}
		if act.Helper == "" {
			a.after(a.sim.between(time.Millisecond, 5*time.Millisecond), func() {
				r := a.sim.dial(a.host, id)
				a.decided(func() { a.act(a.detector.Dialed(act.ID, act.Round, r, a.now())) })
			})
			continue
		}
		a.ask(api.NodeID(act.Helper), func(dst *agent, answer func(func())) {
			r := a.sim.dial(dst.host, id)
			answer(func() {
				a.decided(func() { a.detector.Confirmed(act.ID, act.Helper, act.Round, r, a.now()) })
			})
		}, func(error) {
			a.decided(func() { a.detector.Confirmed(act.ID, act.Helper, act.Round, members.ProbeUnclear, a.now()) })
		})
	}
}

// ping pings a node for the detector.
func (a *agent) ping(act members.DetectorAction) {
	a.pingPort(api.NodeID(act.ID), silence, func(answers bool) {
		a.decided(func() { a.detector.Pinged(act.ID, act.Round, answers, a.now()) })
	})
}

// pingPort pings the gossip port of a node, and waits for as long as patience says.
func (a *agent) pingPort(id api.NodeID, patience time.Duration, then func(answers bool)) {
	h := a.sim.byID[id]
	takes := a.sim.between(time.Millisecond, 5*time.Millisecond)
	if h != nil && h.load.until > 0 {
		takes += max(0, h.stopped-a.sim.now)
	}
	listens := h != nil && (h.awake() || h.load.until > 0 && h.agent != nil)
	answers := listens && takes < patience && a.sim.gossips(a.host, h)
	if !answers {
		takes = patience
	}
	a.after(takes, func() { then(answers) })
}

// decided calls step, which passes a result to the failure detector. If the detector changes its mind, the node ticks soon.
func (a *agent) decided(step func()) {
	before := a.detector.Version()
	step()
	if a.detector.Version() != before {
		a.tickSoon()
	}
	if next := a.detector.Next(); !next.IsZero() {
		a.after(max(time.Millisecond, next.Sub(a.now())), func() { a.act(a.detector.Tick(a.now())) })
	}
}

// dial returns what a host learns when it dials a node.
func (s *Sim) dial(from *host, id api.NodeID) members.ProbeResult {
	h := s.byID[id]
	if h == nil || !from.dials(h) { // its address belongs to another node now, or means nothing here
		return members.ProbeUnclear
	}
	there, back := s.cut[[2]int{from.index, h.index}], s.cut[[2]int{h.index, from.index}]
	switch {
	case there == resetting || back == resetting:
		return members.ProbeRefused
	case there != open || back != open:
		return members.ProbeUnclear
	case h.agent == nil:
		return members.ProbeRefused
	}
	return members.ProbeOpen
}
