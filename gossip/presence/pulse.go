package presence

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// Each node watches the pulses of its two neighbours in the ring of IDs. If one misses a beat, silence.go finds out whether it is silent.

const (
	nearRoundTrip = 50 * time.Millisecond  // on longer paths, a second without packets is too common
	missedAfter   = 200 * time.Millisecond // without a packet, before an unanswered keepalive counts
)

// PulseFunc returns the pulse of a connection, or nil if it has none.
type PulseFunc func(network.Conn) p2p.Pulse

// A neighbour is a member whose pulse this node watches.
type neighbour struct {
	member   members.Member
	conn     network.Conn
	pulse    p2p.Pulse
	restore  func()
	checking atomic.Bool
}

// detectsSilence reports whether this node looks for silent members. With the fast profile, Serf's verdict would come first.
func (m *Membership) detectsSilence() bool {
	return m.cfg.Pulse != nil && m.cfg.Profile == ProfileLAN
}

// near returns the connection with another member and its pulse, if the route is direct and short, and the member is not silent. Otherwise
// it returns nil. It can be called with any lock held.
func (m *Membership) near(mem members.Member) (network.Conn, p2p.Pulse) {
	if !m.detectsSilence() || mem.ID == m.cfg.ID || m.RouteTo(mem.ID) != (members.Route{}) {
		return nil, nil
	}
	id, err := peer.Decode(mem.ID)
	if err != nil {
		return nil, nil
	}

	for _, conn := range m.cfg.Host.Network().ConnsToPeer(id) {
		pulse := m.cfg.Pulse(conn)
		if pulse == nil {
			continue
		}
		if reading, ok := pulse.Read(); ok && reading.RoundTrip < nearRoundTrip {
			return conn, pulse
		}
	}
	return nil, nil
}

// takesPart reports whether mem is another live member whose release knows silence.
func (m *Membership) takesPart(mem members.Member) bool {
	return mem.ID != m.cfg.ID && mem.Status == members.Alive && m.cfg.KnowsSilence(mem.Tags)
}

// A pulseWatch has the neighbours of this node. Only one goroutine uses it.
type pulseWatch struct {
	m          *Membership
	neighbours []*neighbour
	roster     *roster // from which they were chosen
	chosenAt   time.Time
}

// look begins a check of each neighbour that has missed a beat.
func (w *pulseWatch) look(ctx context.Context) {
	m := w.m
	if !m.detectsSilence() {
		return
	}
	if w.isOutdated() {
		w.choose()
	}

	for _, n := range w.neighbours {
		reading, _ := n.pulse.Read()
		hasMissed := reading.Unanswered && reading.Quiet >= missedAfter
		if hasMissed && n.checking.CompareAndSwap(false, true) {
			m.tasks.Go(func() {
				defer n.checking.Store(false)
				m.checkSilence(ctx, n.member, n.pulse)
			})
		}
	}
}

// chooseEvery is how often neighbours are chosen without a change of members, since a nearer one may have connected or answered again.
const chooseEvery = 2 * time.Second

func (w *pulseWatch) isOutdated() bool {
	isLost := func(n *neighbour) bool { return n.conn.IsClosed() || w.m.isSilent(n.member.ID) }
	return w.roster != w.m.roster() || time.Since(w.chosenAt) >= chooseEvery || slices.ContainsFunc(w.neighbours, isLost)
}

// choose finds the first near member in each direction of the ring.
func (w *pulseWatch) choose() {
	w.roster = w.m.roster()
	w.chosenAt = time.Now()
	ring := w.roster.all
	self := slices.IndexFunc(ring, w.m.isThisBoot)
	if self < 0 {
		return
	}

	var chosen []*neighbour
	for _, step := range []int{1, len(ring) - 1} {
		for i := (self + step) % len(ring); i != self; i = (i + step) % len(ring) {
			if n := w.watch(ring[i]); n != nil {
				chosen = append(chosen, n)
				break
			}
		}
	}

	for _, n := range w.neighbours {
		if !slices.Contains(chosen, n) {
			n.restore()
		}
	}
	w.neighbours = slices.Compact(chosen)
}

// watch returns the neighbour for mem, which it adds if necessary, or nil if mem cannot be one.
func (w *pulseWatch) watch(mem members.Member) *neighbour {
	isNewest := w.roster.newest[mem.ID].Boot == mem.Boot
	if !isNewest || !w.m.takesPart(mem) {
		return nil
	}
	conn, pulse := w.m.near(mem)
	if conn == nil {
		return nil
	}

	if at := slices.IndexFunc(w.neighbours, func(n *neighbour) bool { return n.conn == conn }); at >= 0 {
		if w.neighbours[at].member.Boot == mem.Boot {
			return w.neighbours[at]
		}
		w.neighbours[at].restore() // a new agent has connected before Serf knew of it
		w.neighbours = slices.Delete(w.neighbours, at, at+1)
	}
	n := &neighbour{member: mem, conn: conn, pulse: pulse, restore: pulse.Quicken()}
	w.neighbours = append(w.neighbours, n)
	return n
}
