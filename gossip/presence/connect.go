package presence

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip/ipscope"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/routes"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	connectHeadStart     = time.Second // how long the node with the lesser ID waits for the other to dial
	connectRetry         = 100 * time.Millisecond
	connectMaxWait       = 10 * time.Second
	connectTimeout       = 5 * time.Second
	connectCheckInterval = 10 * time.Second // how often connections are checked without an event
	maxConnects          = 16
	connectTag           = "orch-member"
)

// connectPlan decides when to dial which member. It does no I/O.
type connectPlan struct {
	self  string
	peers map[string]*connectPeer
	// waits reports whether a member is not going to dial this node, so that it gets no head start. Nil is none.
	waits func(members.Member) bool
}

type connectPeer struct {
	boot     string
	addr     netip.AddrPort
	dialing  bool
	since    time.Time // since when there has been no connection
	nextDial time.Time // zero while connected
	wait     time.Duration
}

// step takes the living members, and returns which of them to dial now and when to call step again.
// Of two nodes, the one with the greater ID dials first, so that they do not open two connections
// at once. jitter is in [0, 1).
func (p *connectPlan) step(
	now time.Time, alive map[string]members.Member, connected func(id string) bool, jitter float64,
) (dial []string, next time.Time) {
	for id := range p.peers {
		if _, ok := alive[id]; !ok {
			delete(p.peers, id)
		}
	}
	for id, m := range alive {
		c := p.peers[id]
		if c == nil || c.boot != m.Boot || c.addr != m.PeerAddr() {
			c = &connectPeer{boot: m.Boot, addr: m.PeerAddr(), dialing: c != nil && c.dialing}
			p.peers[id] = c
		}
		if connected(id) {
			c.nextDial, c.wait = time.Time{}, 0
			continue
		}
		if c.dialing {
			continue
		}
		if c.nextDial.IsZero() {
			c.since, c.nextDial = now, now
			if p.self < id && (p.waits == nil || !p.waits(m)) {
				c.nextDial = now.Add(connectHeadStart)
			}
		}
		if !now.Before(c.nextDial) {
			c.dialing = true
			c.wait, c.nextDial = backOff(c.wait, connectRetry, connectMaxWait, now, jitter)
			dial = append(dial, id)
			continue
		}
		if next.IsZero() || c.nextDial.Before(next) {
			next = c.nextDial
		}
	}
	return dial, next
}

// connector keeps a libp2p connection to every living member. It closes the connection to a member that Serf
// declares dead, for two reasons. After a silence, the connection could still work later, but TCP retries more and
// more rarely, so the two nodes would stay disconnected for as long again. And a node that sends but receives
// nothing takes the others for dead; over an open connection it could tell them that it has replaced their tasks.
type connector struct {
	host        host.Host
	log         logrus.FieldLogger
	livingPeers func() map[string]members.Member // newest boots, without this node
	isDead      func(id string) bool             // the fast detector has found the node dead
	wake        chan struct{}
	router      *routes.Router // may be nil; set before run

	closeDeadData func(peer.ID)      // for a member that has died or changed its address; set before run
	noteConn      func(network.Conn) // for each new connection; set before run

	mu        sync.Mutex // guards plan and addresses
	plan      connectPlan
	addresses map[string]peerAddress // as this connector put them into the peerstore
}

// peerAddress is a member as libp2p knows it.
type peerAddress struct {
	peer peer.ID
	addr netip.AddrPort
}

func newConnector(h host.Host, log logrus.FieldLogger, alive func() map[string]members.Member, isDead func(string) bool) *connector {
	return &connector{host: h, log: log, livingPeers: alive, isDead: isDead, wake: make(chan struct{}, 1),
		plan: connectPlan{self: h.ID().String(), peers: map[string]*connectPeer{}}, addresses: map[string]peerAddress{}}
}

func (c *connector) run(ctx context.Context) {
	c.plan.waits = c.router.CannotDialUs
	lost := func(network.Network, network.Conn) { wakeUp(c.wake) }
	opened := func(_ network.Network, conn network.Conn) { c.noteConn(conn) }
	bundle := &network.NotifyBundle{ConnectedF: opened, DisconnectedF: lost}
	c.host.Network().Notify(bundle)
	defer c.host.Network().StopNotify(bundle)
	var wg sync.WaitGroup
	defer wg.Wait()
	slots := make(chan struct{}, maxConnects)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
		case <-timer.C:
		}
		dial, dead, moved, wait := c.step(time.Now())
		for _, id := range dead {
			wg.Go(func() { _ = c.host.Network().ClosePeer(id) }) // the error is that it is closed already
		}
		for _, id := range append(dead, moved...) {
			wg.Go(func() { c.closeDeadData(id) })
		}
		for _, id := range dial {
			wg.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				c.connect(ctx, id)
			})
		}
		timer.Reset(wait)
	}
}

func (c *connector) step(now time.Time) (dial []string, dead, moved []peer.ID, wait time.Duration) {
	alive := c.livingPeers()
	c.mu.Lock()
	defer c.mu.Unlock()
	dead, moved = c.updateAddresses(alive)
	dial, next := c.plan.step(now, alive, c.connected, rand.Float64())
	wait = timing.OnGrid(connectCheckInterval)
	if !next.IsZero() {
		wait = min(wait, max(next.Sub(now), time.Millisecond))
	}
	return dial, dead, moved, wait
}

// connected reports whether there is a connection to a living member. The caller holds mu.
func (c *connector) connected(id string) bool {
	stored, ok := c.addresses[id]
	return ok && c.host.Network().Connectedness(stored.peer) == network.Connected
}

// updateAddresses stores the current addresses of the living members in libp2p's peerstore, and
// returns the members that are not alive any more, and those whose address has changed.
func (c *connector) updateAddresses(alive map[string]members.Member) (dead, moved []peer.ID) {
	for id, stored := range c.addresses {
		if _, ok := alive[id]; !ok {
			delete(c.addresses, id)
			c.host.Peerstore().ClearAddrs(stored.peer)
			c.host.ConnManager().Unprotect(stored.peer, connectTag)
			dead = append(dead, stored.peer)
		}
	}
	for id, m := range alive {
		if c.addresses[id].addr == m.PeerAddr() {
			continue
		}
		pid, addr, err := peerMultiaddr(m)
		if err != nil {
			c.log.WithError(err).WithField("node", id).Warn("a node has an unusable address")
			continue
		}
		if _, known := c.addresses[id]; known {
			moved = append(moved, pid)
		}
		c.addresses[id] = peerAddress{pid, m.PeerAddr()}
		c.host.Peerstore().ClearAddrs(pid)
		c.host.Peerstore().AddAddr(pid, addr, peerstore.PermanentAddrTTL)
		c.host.ConnManager().Protect(pid, connectTag)
	}
	return dead, moved
}

// peerMultiaddr returns the address of a member in libp2p's form.
func peerMultiaddr(m members.Member) (peer.ID, ma.Multiaddr, error) {
	pid, err := peer.Decode(m.ID)
	if err != nil {
		return "", nil, fmt.Errorf("peer ID %q: %w", m.ID, err)
	}
	kind := "ip4"
	if m.Addr.Is6() {
		kind = "ip6"
	}
	addr, err := ma.NewMultiaddr(fmt.Sprintf("/%s/%s/tcp/%d", kind, m.Addr.WithZone(""), m.PeerPort))
	return pid, addr, err
}

func (c *connector) connect(ctx context.Context, id string) {
	defer func() {
		c.mu.Lock()
		if p := c.plan.peers[id]; p != nil {
			p.dialing = false
		}
		c.mu.Unlock()
		wakeUp(c.wake)
	}()
	m, ok := c.livingPeers()[id]
	c.mu.Lock()
	p := c.plan.peers[id]
	if !ok || p == nil {
		c.mu.Unlock()
		return
	}
	since := p.since
	c.mu.Unlock()
	direct := func(ctx context.Context) error { return connectMember(ctx, c.host, m) }
	router := c.router
	if c.isDead(id) {
		router = nil // a second node was refused too, so none could relay; and all nodes would ask at once
	}
	if err := router.Connect(ctx, m, since, direct); err != nil && ctx.Err() == nil {
		c.log.WithError(err).WithField("node", id).Debug("cannot connect to a node yet")
	}
}

// connectMember opens a libp2p connection to m at its address if there is none.
func connectMember(ctx context.Context, h host.Host, m members.Member) error {
	pid, addr, err := peerMultiaddr(m)
	if err != nil {
		return err
	}
	timeout := connectTimeout
	if ipscope.IsPublic(m.Addr) {
		timeout *= 2 // a handshake is five round trips, and one can take a second on a full uplink
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := p2p.Redial(ctx, h, peer.AddrInfo{ID: pid, Addrs: []ma.Multiaddr{addr}}); err != nil {
		return fmt.Errorf("cannot connect to %s at %s: %w", m.ID, m.PeerAddr(), err)
	}
	return nil
}
