package tunnel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/sirupsen/logrus"
	"golang.org/x/sync/singleflight"

	"github.com/exitae337/orchestergo/gossip/transport/fairlimit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

const (
	callProtocol    protocol.ID = "/orch/links/call/1"   // on the main connection: asks for a data connection
	helloProtocol   protocol.ID = "/orch/links/hello/1"  // on a data connection: to which node it belongs
	proxyProtocol   protocol.ID = "/orch/links/carry/1"  // on a data connection: one connection to a task
	sessionProtocol protocol.ID = "/orch/links/flow/1"   // on a data connection: datagrams to and from a task
	retireProtocol  protocol.ID = "/orch/links/retire/1" // on a data connection: new streams are to take another one
)

// Limits of concurrent proxied connections, in each direction.
const (
	maxToNode  = 4000  // to one node; fewer than maxPerNode, since that node learns a little later that one has ended
	maxPerNode = 4096  // from one node; both ends apply this limit
	maxTotal   = 16384 // from all nodes
	maxRefused = 1024  // streams above these limits on which a refusal is being sent
)

// MaxSessions is how many UDP sessions a node can have open to other nodes at once, and how many it accepts from
// them.
const MaxSessions = 4096

// Config configures a Tunnel. All fields but OnRetire and Refuses are needed.
type Config struct {
	Host host.Host // the node's main host

	// Data configures the data host, a second libp2p host for bulk traffic. Network, Limits, Circuits, Pulses and UserAgent
	// should be those of the main host, but Limits must be a second instance. Open chooses the key, and the host does not
	// listen.
	Data p2p.Config

	// Accept connects to a task of this node, for the node from. ctx ends after 1.5 s. The network is "tcp"
	// or "udp". For "tcp", the result must have the method CloseWrite, as a *net.TCPConn has, and for "udp"
	// it must be a *net.UDPConn. An error that wraps a [Refusal] or ECONNREFUSED tells the other node the
	// reason.
	Accept func(ctx context.Context, from peer.ID, network, task string, port uint16) (net.Conn, error)

	// MaxAccepted limits the concurrent connections from other nodes to the tasks of this node. Each takes a file
	// descriptor. Values above 16,384 count as that.
	MaxAccepted int

	// OnRetire is called when the data connection with a node is retired. Whoever pools connections to the tasks of that node should
	// make new ones. It must not block.
	OnRetire func(node peer.ID)

	// Refuses reports whether this agent must carry no data for a node, as when the agent has turned out to be a clone.
	Refuses func(node peer.ID) bool

	Log logrus.FieldLogger
}

// Tunnel proxies connections and datagrams from and to the tasks of other nodes.
type Tunnel struct {
	cfg          Config
	main         host.Host
	data         host.Host        // the data host, which only dials
	hello        hello            // proof that the data host belongs to this node
	servers      []*p2p.Server    // of main and of data
	further      []*p2p.Server    // the same for the protocols of Handle
	lingers      atomic.Bool      // Linger was called
	inbound      *p2p.StreamLimit // limits the streams that other nodes open for TCP connections
	accepted     *fairlimit.Limit // limits those connected to a task, fairly by node and task
	sessions     *fairlimit.Limit // limits the UDP sessions of other nodes, fairly by node and task
	ctx          context.Context  // ends with Close
	cancel       context.CancelFunc
	work         sync.WaitGroup     // goroutines that use the hosts, see begin
	establishing singleflight.Group // calls of establish, by node
	dialling     singleflight.Group // calls of dial, by node
	checking     singleflight.Group // calls of closeIfDead, by connection
	notifiee     *network.NotifyBundle

	mu      sync.Mutex                   // guards the fields below, and calls of work.Add
	conns   map[peer.ID]network.Conn     // the data connection with each node; may be closed
	dialled map[peer.ID]*fairlimit.Limit // connections to the tasks of each node, by user; also of nodes that have gone
	owners  map[peer.ID]peer.ID          // nodes by the ID of their connected data host
	closed  bool
}

// Open opens the data host and begins to serve other nodes. The caller must call Close before it closes the main
// host. If Open fails, it closes cfg.Data.Limits.
func Open(cfg Config) (*Tunnel, error) {
	t := &Tunnel{
		cfg: cfg, main: cfg.Host, conns: map[peer.ID]network.Conn{}, owners: map[peer.ID]peer.ID{}, dialled: map[peer.ID]*fairlimit.Limit{},
		inbound:  p2p.NewStreamLimit(maxTotal+maxRefused, maxPerNode+maxRefused),
		accepted: fairlimit.New(min(cfg.MaxAccepted, maxTotal)),
		sessions: fairlimit.NewRolling(min(cfg.MaxAccepted, MaxSessions)),
	}
	if err := t.openData(); err != nil {
		return nil, fmt.Errorf("cannot open the libp2p host for task traffic: %w", err)
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.notifiee = &network.NotifyBundle{ConnectedF: t.followMain, DisconnectedF: t.forget}
	t.main.Network().Notify(t.notifiee)
	sessions := p2p.NewStreamLimit(MaxSessions+maxRefused, MaxSessions+maxRefused)
	for _, h := range []host.Host{t.main, t.data} {
		s := p2p.NewServer(h, cfg.Log)
		s.Handle(helloProtocol, p2p.Handler{
			Streams: p2p.NewStreamLimit(1024, 8), Limits: frameLimits, Timeout: connectTimeout, Serve: t.serveHello,
		})
		s.Handle(proxyProtocol, p2p.Handler{Streams: t.inbound, Serve: t.serveConnection})
		s.Handle(sessionProtocol, p2p.Handler{Streams: sessions, Serve: t.serveSession})
		s.Handle(retireProtocol, p2p.Handler{Streams: p2p.NewStreamLimit(1024, 8), Timeout: connectTimeout, Serve: t.serveRetire})
		t.servers = append(t.servers, s)
		t.further = append(t.further, p2p.NewServer(h, cfg.Log))
	}
	t.servers[0].Handle(callProtocol, p2p.Handler{
		Streams: p2p.NewStreamLimit(1024, 8), Limits: frameLimits, Timeout: connectTimeout, Serve: t.serveCall,
	})
	return t, nil
}

// openData opens the data host, and signs its ID with the key of the node.
func (t *Tunnel) openData() error {
	cfg := t.cfg.Data
	key, err := p2p.NewDataKey()
	if err == nil {
		cfg.Key, cfg.DialOnly = key, true
		t.data, err = p2p.Open(cfg)
	} else if cfg.Limits != nil {
		err = errors.Join(err, cfg.Limits.Close())
	}
	if err != nil {
		return err
	}
	t.hello, err = newHello(t.main, t.data.ID())
	if err != nil {
		return errors.Join(err, t.data.Close())
	}
	return nil
}

// Close ends all proxied connections, and closes the data host.
func (t *Tunnel) Close() error {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	t.cancel()
	var closing sync.WaitGroup
	for c := range t.Conns() { // otherwise the host waits for nodes that do not answer any more
		closing.Go(func() { _ = c.Close() })
	}
	closing.Wait()
	t.StopHandlers()
	for _, s := range t.servers {
		s.Close()
	}
	t.work.Wait()
	t.main.Network().StopNotify(t.notifiee)
	return t.data.Close()
}

// Conns returns all data connections, also those that are retired, each with the node at its other end.
func (t *Tunnel) Conns() map[network.Conn]peer.ID {
	t.mu.Lock()
	defer t.mu.Unlock()

	conns := map[network.Conn]peer.ID{}
	for _, c := range t.data.Network().Conns() {
		conns[c] = c.RemotePeer()
	}
	for data, node := range t.owners {
		for _, c := range t.main.Network().ConnsToPeer(data) {
			conns[c] = node
		}
	}
	return conns
}

// RoundTrip returns the shortest recent round-trip time to a node, as the kernel has measured it on the main connection. The kernel knows
// it from the handshake on, and a busy agent does not lengthen it. The result is 0 if there is no direct connection, or no measurement.
func (t *Tunnel) RoundTrip(node peer.ID) time.Duration {
	if t.cfg.Data.Pulses == nil {
		return 0
	}

	for _, c := range t.main.Network().ConnsToPeer(node) {
		pulse := t.cfg.Data.Pulses.Of(c)
		if pulse == nil {
			continue
		}
		if reading, ok := pulse.Read(); ok {
			return reading.RoundTrip
		}
	}
	return 0
}

// begin makes Close wait until the caller has called l.work.Done. It returns false after Close.
func (t *Tunnel) begin() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closed {
		t.work.Add(1)
	}
	return !t.closed
}

// AddLimits raises the libp2p resource limits of a host by what proxied connections and sessions need. A Tunnel
// refuses connections above its own limits and says why, while libp2p would only reset them.
func AddLimits(limits *rcmgr.ScalingLimitConfig) {
	add := func(to rcmgr.BaseLimit, streams int) rcmgr.BaseLimit {
		streams += maxRefused
		to.StreamsInbound += streams
		to.StreamsOutbound += streams
		to.Streams += 2 * streams
		to.Memory += 2 * firstWindow * int64(2*streams) // windows that grow may take half of it
		return to
	}
	limits.AddProtocolPeerLimit(proxyProtocol, add(limits.ProtocolPeerBaseLimit, maxPerNode), limits.ProtocolPeerLimitIncrease)
	limits.AddProtocolLimit(proxyProtocol, add(limits.ProtocolBaseLimit, maxTotal), limits.ProtocolLimitIncrease)
	limits.AddProtocolPeerLimit(sessionProtocol, add(limits.ProtocolPeerBaseLimit, MaxSessions), limits.ProtocolPeerLimitIncrease)
	limits.AddProtocolLimit(sessionProtocol, add(limits.ProtocolBaseLimit, MaxSessions), limits.ProtocolLimitIncrease)
	limits.PeerBaseLimit = add(limits.PeerBaseLimit, maxPerNode+MaxSessions)
	limits.TransientBaseLimit = add(limits.TransientBaseLimit, maxPerNode+MaxSessions) // streams without a protocol yet
	limits.SystemBaseLimit = add(limits.SystemBaseLimit, maxTotal+MaxSessions)
}

// firstWindow is the memory that yamux reserves for a new stream, in bytes. Without it, yamux ends
// the whole connection.
const firstWindow = 256 << 10
