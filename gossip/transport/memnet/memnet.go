// Package memnet is a network in memory for tests of whole nodes under testing/synctest. It transports gossip, libp2p connections and
// plain TCP, and can kill processes, cut links, lose packets and delay everything.  It fails as a real network does. The ports of a
// dead process refuse connections, and its open connections are reset at once. Across a cut link nothing arrives and nothing is
// refused: dials time out, and bytes in flight arrive once the link is mended. A link that is cut one way still carries data the other
// way, but no new connections. Packets never block their sender: if the receiver's queue is full, they are lost. (memberlist's own mock
// blocks, so that one dead node stops all others.) Delayed packets may arrive in another order; streams keep theirs.  The seed decides
// only which packets are lost and how long delays are. The order in which goroutines run still differs between runs.
package memnet

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"time"
)

// GossipPort and PeerPort are the ports that every node uses: each has an
// address of its own, as on separate hosts.
const (
	GossipPort = 7071
	PeerPort   = 7072
)

// Net is one network. All methods are safe for concurrent use.
type Net struct {
	conns sync.Map // of open *conn, by local and remote address

	mu    sync.Mutex // guards all fields below
	rng   *rand.Rand
	loss  float64
	least time.Duration        // shortest delay
	most  time.Duration        // longest delay; 0 for none
	nodes map[string]*Node     // by name; the running or last process of that host
	hosts map[netip.Addr]*Node // the same by address
	group map[string]int       // side of the partition by name; nil without a partition
	cuts  map[[2]string]bool   // links cut by Cut and CutOneWay: from, to
	off   map[string]bool      // hosts without power, by name
	links map[*link]struct{}   // open connections
	drops map[portRule]bool    // see BlockPort
}

// A portRule matches the traffic from one node to a port of another.
type portRule struct {
	from, to string
	port     int
}

// New returns an empty network. The seed decides which packets are lost, and the length of
// delays.
func New(seed int64) *Net {
	return &Net{
		rng:   rand.New(rand.NewPCG(uint64(seed), 1)),
		nodes: map[string]*Node{},
		hosts: map[netip.Addr]*Node{},
		cuts:  map[[2]string]bool{},
		off:   map[string]bool{},
		links: map[*link]struct{}{},
		drops: map[portRule]bool{},
	}
}

// Node is one process on a host of its own. Once killed it stays dead;
// Net.Node of the same name then starts a new one at the same address.
type Node struct {
	net  *Net
	name string
	addr netip.Addr

	// Guarded by net.mu.
	dead      bool
	listeners map[int]*listener
	packets   map[int]*Transport
}

// Node returns the running process of that name, or starts one.
func (n *Net) Node(name string) *Node {
	n.mu.Lock()
	defer n.mu.Unlock()
	old := n.nodes[name]
	if old != nil && !old.dead {
		return old
	}
	addr := netip.AddrFrom4([4]byte{10, 0, byte(len(n.nodes) >> 8), byte(len(n.nodes) + 1)})
	if old != nil {
		addr = old.addr
	}
	node := &Node{net: n, name: name, addr: addr, listeners: map[int]*listener{}, packets: map[int]*Transport{}}
	n.nodes[name] = node
	n.hosts[addr] = node
	return node
}

// Name returns the name given to Net.Node.
func (nd *Node) Name() string { return nd.name }

// Addr returns the address of the host.
func (nd *Node) Addr() netip.Addr { return nd.addr }

// Kill ends processes as kill -9 does: their connections are reset, and their ports refuse. They end
// at once, so that none can react to the end of another. The code of such a process can no longer
// reach anything; the caller has to stop it.
func (n *Net) Kill(names ...string) {
	n.mu.Lock()
	broken := map[*link]string{} // by a process that has ended
	for _, name := range names {
		node := n.nodes[name]
		if node == nil || node.dead {
			continue
		}
		node.dead = true
		for l := range n.links {
			if l.ends[0] == name || l.ends[1] == name {
				broken[l] = name
			}
		}
		// The listeners are not closed, since the code of the dead process would report that as an
		// error. Nothing reaches them any more.
		node.listeners = map[int]*listener{}
	}
	n.mu.Unlock()
	for l, name := range broken {
		l.reset(name)
	}
}

// Unplug is like Kill, but cuts the power of the hosts until PlugIn. Their connections go silent, and new ones fail in the address
// lookup, as on a LAN.
func (n *Net) Unplug(names ...string) {
	n.rewire(func() {
		for _, name := range names {
			n.off[name] = true
		}
	})
	n.Kill(names...)
}

// PlugIn gives a host its power back.
func (n *Net) PlugIn(name string) { n.rewire(func() { delete(n.off, name) }) }

// Partition splits the network: only nodes in the same group reach each other.
// Nodes in no group form one more. It replaces an earlier partition.
func (n *Net) Partition(groups ...[]string) {
	n.rewire(func() {
		n.group = map[string]int{}
		for i, g := range groups {
			for _, name := range g {
				n.group[name] = i + 1
			}
		}
	})
}

// Cut cuts the link between two nodes, both ways.
func (n *Net) Cut(a, b string) {
	n.rewire(func() { n.cuts[[2]string{a, b}], n.cuts[[2]string{b, a}] = true, true })
}

// CutOneWay stops what one node sends to another, but not the other way round.
func (n *Net) CutOneWay(from, to string) {
	n.rewire(func() { n.cuts[[2]string{from, to}] = true })
}

// BlockPort stops the packets and connections from one node to a port of another, as a firewall does.
func (n *Net) BlockPort(from, to string, port int) {
	n.rewire(func() { n.drops[portRule{from, to, port}] = true })
}

// Strand stops the open connections between two nodes until Heal, while new ones work. A firewall
// that has lost its state does that, and TCP's backoff looks the same.
func (n *Net) Strand(a, b string) {
	n.rewire(func() {
		for l := range n.links {
			l.stuck = l.stuck || l.ends == [2]string{a, b} || l.ends == [2]string{b, a}
		}
	})
}

// Mend undoes Cut and CutOneWay between two nodes.
func (n *Net) Mend(a, b string) {
	n.rewire(func() {
		delete(n.cuts, [2]string{a, b})
		delete(n.cuts, [2]string{b, a})
	})
}

// Reach reports whether what one node sends to another arrives.
func (n *Net) Reach(from, to string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.cut(from, to)
}

// Heal undoes Partition, Cut, CutOneWay, BlockPort and Strand. What was in flight arrives.
func (n *Net) Heal() {
	n.rewire(func() {
		n.group = nil
		clear(n.cuts)
		clear(n.drops)
		for l := range n.links {
			l.stuck = false
		}
	})
}

// SetLoss sets the share of packets that are lost, from 0 to 1. Streams lose nothing.
func (n *Net) SetLoss(share float64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.loss = share
}

// SetDelay delays everything that is sent by a random time between the two. A dial takes two
// delays. Two zeros switch delays off.
func (n *Net) SetDelay(least, most time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.least, n.most = least, most
}

// rewire changes the cuts. Then it freezes the open connections across a cut link, and unfreezes
// the others.
func (n *Net) rewire(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
	for l := range n.links {
		isCut := false
		blocked := n.drops[portRule{l.ends[0], l.ends[1], l.port}]
		for i, h := range l.dirs {
			frozen := l.stuck || blocked || n.cut(l.ends[i], l.ends[1-i])
			h.change(func(h *half) { h.frozen = frozen })
			isCut = isCut || frozen
		}

		switch {
		case !isCut:
			l.cutAt = time.Time{}
			clear(l.unackedAt[:])
		case l.cutAt.IsZero():
			l.cutAt = time.Now()
		}
	}
}

// cut reports whether what one node sends to another is stopped. The caller holds mu.
func (n *Net) cut(from, to string) bool {
	return from != to && (n.group[from] != n.group[to] || n.cuts[[2]string{from, to}] || n.off[from] || n.off[to])
}

// takes draws the delay of a message, as delay does, for a caller that does not hold mu.
func (n *Net) takes() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.delay()
}

// delay draws the delay of a message. The caller holds mu.
func (n *Net) delay() time.Duration {
	if n.most <= n.least {
		return n.least
	}
	return n.least + time.Duration(n.rng.Int64N(int64(n.most-n.least)))
}

// drop draws whether a packet is lost. The caller holds mu.
func (n *Net) drop() bool { return n.loss > 0 && n.rng.Float64() < n.loss }

func (nd *Node) tcpAddr(port int) *net.TCPAddr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(nd.addr, uint16(port)))
}

func parse(addr string) (netip.AddrPort, error) {
	ap, err := netip.ParseAddrPort(addr)
	if err != nil {
		return ap, fmt.Errorf("memnet address %q: %w", addr, err)
	}
	return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port()), nil
}
