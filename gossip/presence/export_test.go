package presence

import (
	"context"
	"crypto/aes"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// Access for the tests, which are in another package.

type TestUDPProber = transport

var (
	ParseMember          = parseMember
	TestOpenBook         = openBook
	TestParseSerfLog     = parseSerfLog
	TestSerfLogger       = serfLogger
	TestGossipTarget     = gossipTarget
	TestJoinError        = joinError
	TestUnknownAddresses = unknownAddresses
)

// DetectorWatches reports whether the fast detector has learned of the node and its connection, which it does asynchronously.
func (m *Membership) DetectorWatches(id string) bool {
	m.detector.coreMu.Lock()
	defer m.detector.coreMu.Unlock()
	return m.detector.core.Watches(id)
}

// Speak sets the protocol versions of a node that is not open yet.
func (m *Membership) Speak(oldest, newest int) { m.wire = wire.Versions{Min: oldest, Max: newest} }

func NewTestConnectPlan(self string) *connectPlan {
	return &connectPlan{self: self, peers: map[string]*connectPeer{}}
}

func (p *connectPlan) Step(now time.Time, alive map[string]members.Member, connected func(string) bool) ([]string, time.Time) {
	return p.step(now, alive, connected, 0.5)
}

func (p *connectPlan) Done(id string) { p.peers[id].dialing = false }

func NewTestRedialPlan(first, cap time.Duration) *redialPlan {
	return &redialPlan{first: first, cap: cap}
}

func (p *redialPlan) Due(missing []string, now time.Time) ([]string, time.Time) {
	return p.due(missing, now, 0.5)
}

func (b *peerBook) Update(all map[string]members.Member, self string, now time.Time) bool {
	return b.update(all, self, now)
}

func (b *peerBook) Save() error { return b.save() }

func (b *peerBook) Addr(id string) string {
	p, ok := b.peers[id]
	if !ok {
		return ""
	}
	return p.Addr.String()
}

// Earlier returns the earlier addresses of a node.
func (b *peerBook) Earlier(id string) []string {
	var addrs []string
	for _, a := range b.peers[id].Earlier {
		addrs = append(addrs, a.String())
	}
	return addrs
}

// ReadDialback reads a request for a dialback, and returns the boot in it.
func ReadDialback(s network.Stream) (boot string, err error) {
	var req dialbackRequest
	err = p2p.NewStream(s, frameLimits).Receive(&req)
	return req.Boot, err
}

// ReadDialbackAnswer reads the answer to it.
func ReadDialbackAnswer(s network.Stream) (a DialbackResponse, err error) {
	return a, p2p.NewStream(s, frameLimits).Receive(&a)
}

// SerfMember returns m as Serf lists it.
func SerfMember(m members.Member) serf.Member {
	return serf.Member{
		Name: serfName(m.ID, m.Boot), Addr: m.Addr.AsSlice(), Port: uint16(m.GossipPort), Status: serf.StatusAlive,
		Tags: encodeTags(m.Tags, time.UnixMilli(m.Started), m.PeerPort, m.Versions),
	}
}

// ParseBook decodes a peer book, and returns the address of each node.
func ParseBook(raw []byte) (addrs map[string]netip.AddrPort, ok bool) {
	f, ok := parseBook(raw)
	addrs = map[string]netip.AddrPort{}
	for id, p := range f.Peers {
		addrs[id] = p.Addr
	}
	return addrs, ok
}

// EncodeBook returns the file of a peer book with these members.
func EncodeBook(all ...members.Member) ([]byte, error) {
	b := &peerBook{peers: map[string]bookPeer{}}
	b.update(members.Newest(all), "", time.Now())
	return b.encode()
}

// With this many open streams of this protocol, a node refuses more.
const (
	TestDialbackProtocol = dialbackProtocol
	TestMemberSlots      = maxRequestsPerPeer
)

// NewTestUDPProber binds any free port on loopback.
func NewTestUDPProber(key []byte, name string) (*transport, error) {
	return newTransport("127.0.0.1", 0, key, name)
}

func (t *transport) Forward() { t.forward() }

// TestUDPNonce identifies a probe.
type TestUDPNonce = udpNonce

// Kinds of datagrams.
const (
	TestUDPAsk    = udpProbe
	TestUDPAnswer = udpAnswer
)

// Datagram returns a probe of the boot with that name, or its answer.
func (t *transport) Datagram(kind byte, nonce TestUDPNonce, name string) []byte {
	return t.datagram(kind, nonce, name)
}

// Take passes a datagram to t while a probe of name is open. It reports whether the datagram was
// one of orch's own, and whether it answered the probe.
func (t *transport) Take(b []byte, from net.Addr, asked TestUDPNonce, name string) (ours, answered bool) {
	q := pendingProbe{name: name, answered: make(chan struct{}, 1)}
	t.mu.Lock()
	t.probes[asked] = q
	t.mu.Unlock()
	ours = t.handleOwn(&memberlist.Packet{Buf: b, From: from})
	return ours, len(q.answered) == 1
}

func (t *transport) Probe(ctx context.Context, to netip.AddrPort, name string) bool {
	return t.probe(ctx, to, name)
}

// AnsweredStream returns c as memberlist reads a stream that this node has opened.
func AnsweredStream(c net.Conn, key []byte) (io.Reader, error) {
	block, err := aes.NewCipher(key)
	return &outgoingStream{Conn: c, key: block}, err
}

// TestGate is a streamGate.
type TestGate struct{ *streamGate }

// NewTestGate returns a gate for at most all streams, and at most each from one address.
func NewTestGate(key []byte, all, each int) (TestGate, error) {
	g, err := newStreamGate(key)
	if err != nil {
		return TestGate{}, err
	}
	g.maxStreams, g.maxStreamsPerAddr = all, each
	return TestGate{g}, nil
}

func (g TestGate) Take(c net.Conn)         { g.accept(c) }
func (g TestGate) Passed() <-chan net.Conn { return g.passed }
func (g TestGate) Close()                  { g.close() }

// BeLate records that a timer of the node was late.
func (m *Membership) BeLate(late time.Duration) { m.overload.RecordLateness(time.Now(), late) }

func (t *transport) Port() int { return t.port() }

// WakeAfter does what the node's timer does when it fires after a pause.
func (m *Membership) WakeAfter(pause time.Duration) {
	m.MissTimer(pause)
	m.noteLateness()
	m.catchUp()
	m.MissTimer(0)
}

// MissTimer makes the node's timer overdue, as it is after a pause until it has fired.
func (m *Membership) MissTimer(by time.Duration) { m.timerDue.Store(new(time.Now().Add(-by))) }

// KeepsAlive passes Serf's verdict about a member to the node, and reports whether the node asks that member first.
func (m *Membership) KeepsAlive(id string) bool {
	mem, _ := m.newestBoot(id)
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.keepAlive(mem)
}
