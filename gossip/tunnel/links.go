package tunnel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/sirupsen/logrus"
	"golang.org/x/sync/singleflight"

	"github.com/exitae337/orchestergo/gossip/fairlimit"
	"github.com/exitae337/orchestergo/gossip/p2p"
)

const (
	callProtocol  protocol.ID = "/orch/links/call/1"  // on the main connection: asks for a data connection
	helloProtocol protocol.ID = "/orch/links/hello/1" // on a data connection: to which node it belongs
	carryProtocol protocol.ID = "/orch/links/carry/1" // on a data connection: one connection to a task
	flowProtocol  protocol.ID = "/orch/links/flow/1"  // on a data connection: datagrams to and from a task
)

// Connections that are carried at once, in each direction.
const (
	maxToNode  = 4000 // fewer than maxPerNode, since the other node learns a little later that one has ended
	maxPerNode = 4096 // that a node takes from another; more would not get past nodes of earlier releases
	maxInAll   = 16384
	maxRefused = 1024 // streams above these limits, while they are told so
)

// MaxFlows is how many flows of datagrams a node can have open to others at once, and how many it takes from them.
const MaxFlows = 4096

// Config configures Links. All fields are needed.
type Config struct {
	Host host.Host // the node's main host

	// Data opens the second host. Network, Limits and UserAgent should be those of the main host, but
	// Limits must be a second instance. Links chooses the key, and the host does not listen.
	Data p2p.Config

	// Accept connects to a task of this node, for the node from. ctx ends after 1.5 s. The network is "tcp"
	// or "udp". For "tcp", the result must have the method CloseWrite, as a *net.TCPConn has, and for "udp"
	// it must be a *net.UDPConn. An error that wraps a [Refusal] or ECONNREFUSED tells the other node the
	// reason.
	Accept func(ctx context.Context, from peer.ID, network, task string, port uint16) (net.Conn, error)

	// MostAccepted is how many connections of other nodes the tasks of this node may have at once. Each
	// takes a file. At most 16,384 are of use.
	MostAccepted int

	Log logrus.FieldLogger
}

// Links carries connections from and to the tasks of other nodes.
type Links struct {
	cfg       Config
	main      host.Host
	data      host.Host        // only dials
	hello     hello            // what data says of itself
	servers   []*p2p.Server    // of main and of data
	asked     *p2p.StreamLimit // streams of others
	accepted  *fairlimit.Limit // of these, the ones with a connection to a task, by node and task
	flows     *fairlimit.Limit // the same for datagrams
	ctx       context.Context  // ends with Close
	cancel    context.CancelFunc
	work      sync.WaitGroup     // what uses the hosts, see begin
	linking   singleflight.Group // calls of link, by node
	dialling  singleflight.Group // calls of dial, by node
	checking  singleflight.Group // calls of closeIfDead, by connection
	forgetter *network.NotifyBundle

	mu      sync.Mutex                   // guards the fields below, and calls of work.Add
	conns   map[peer.ID]network.Conn     // the data connection with each node; may be closed
	dialled map[peer.ID]*fairlimit.Limit // connections to the tasks of each node, by user; also of nodes that have gone
	owners  map[peer.ID]peer.ID          // nodes by the ID of the second host with which they are connected
	closed  bool
}

// Open opens the second host and begins to serve other nodes. The caller must call Close before it
// closes the main host. If Open fails, it closes cfg.Data.Limits.
func Open(cfg Config) (*Links, error) {
	l := &Links{
		cfg: cfg, main: cfg.Host, conns: map[peer.ID]network.Conn{}, owners: map[peer.ID]peer.ID{}, dialled: map[peer.ID]*fairlimit.Limit{},
		asked:    p2p.NewStreamLimit(maxInAll+maxRefused, maxPerNode+maxRefused),
		accepted: fairlimit.New(min(cfg.MostAccepted, maxInAll)),
		flows:    fairlimit.NewRolling(min(cfg.MostAccepted, MaxFlows)),
	}
	if err := l.openData(); err != nil {
		return nil, fmt.Errorf("open the host for data between tasks: %w", err)
	}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.forgetter = &network.NotifyBundle{DisconnectedF: l.forget}
	l.main.Network().Notify(l.forgetter)
	flows := p2p.NewStreamLimit(MaxFlows+maxRefused, MaxFlows+maxRefused)
	for _, h := range []host.Host{l.main, l.data} {
		s := p2p.NewServer(h, cfg.Log)
		s.Handle(helloProtocol, p2p.Handler{Streams: p2p.NewStreamLimit(1024, 8), Limits: frameLimits, Timeout: connectTimeout, Answer: l.answerHello})
		s.Handle(carryProtocol, p2p.Handler{Streams: l.asked, Answer: l.serveConnection})
		s.Handle(flowProtocol, p2p.Handler{Streams: flows, Answer: l.serveFlow})
		l.servers = append(l.servers, s)
	}
	l.servers[0].Handle(callProtocol, p2p.Handler{Streams: p2p.NewStreamLimit(1024, 8), Limits: frameLimits, Timeout: connectTimeout, Answer: l.answerCall})
	return l, nil
}

// openData opens the second host, and signs its ID with the key of the node.
func (l *Links) openData() error {
	cfg := l.cfg.Data
	key, err := p2p.NewDataKey()
	if err == nil {
		cfg.Key, cfg.DialOnly = key, true
		l.data, err = p2p.Open(cfg)
	} else if cfg.Limits != nil {
		err = errors.Join(err, cfg.Limits.Close())
	}
	if err != nil {
		return err
	}
	if l.hello, err = newHello(l.main, l.data.ID()); err != nil {
		return errors.Join(err, l.data.Close())
	}
	return nil
}

// Close ends all connections that are carried, and closes the second host.
func (l *Links) Close() error {
	l.mu.Lock()
	l.closed = true
	conns := l.data.Network().Conns()
	for id := range l.owners {
		conns = append(conns, l.main.Network().ConnsToPeer(id)...)
	}
	l.mu.Unlock()
	l.cancel()
	var closing sync.WaitGroup
	for _, c := range conns { // otherwise the host waits for nodes that do not answer any more
		closing.Go(func() { _ = c.Close() })
	}
	closing.Wait()
	for _, s := range l.servers {
		s.Close()
	}
	l.work.Wait()
	l.main.Network().StopNotify(l.forgetter)
	return l.data.Close()
}

// begin makes Close wait until the caller has called l.work.Done. It returns false after Close.
func (l *Links) begin() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.work.Add(1)
	}
	return !l.closed
}

// AddLimits adds what carried connections need to the limits of a host. Links itself refuses the
// connections above its own limits and says why, while libp2p would only reset them.
func AddLimits(limits *rcmgr.ScalingLimitConfig) {
	add := func(to rcmgr.BaseLimit, streams int) rcmgr.BaseLimit {
		streams += maxRefused
		to.StreamsInbound += streams
		to.StreamsOutbound += streams
		to.Streams += 2 * streams
		to.Memory += 2 * firstWindow * int64(2*streams) // windows that grow may take half of it
		return to
	}
	limits.AddProtocolPeerLimit(carryProtocol, add(limits.ProtocolPeerBaseLimit, maxPerNode), limits.ProtocolPeerLimitIncrease)
	limits.AddProtocolLimit(carryProtocol, add(limits.ProtocolBaseLimit, maxInAll), limits.ProtocolLimitIncrease)
	limits.AddProtocolPeerLimit(flowProtocol, add(limits.ProtocolPeerBaseLimit, MaxFlows), limits.ProtocolPeerLimitIncrease)
	limits.AddProtocolLimit(flowProtocol, add(limits.ProtocolBaseLimit, MaxFlows), limits.ProtocolLimitIncrease)
	limits.PeerBaseLimit = add(limits.PeerBaseLimit, maxPerNode+MaxFlows)
	limits.TransientBaseLimit = add(limits.TransientBaseLimit, maxPerNode+MaxFlows) // streams without a protocol yet
	limits.SystemBaseLimit = add(limits.SystemBaseLimit, maxInAll+MaxFlows)
}

// firstWindow is the memory that yamux reserves for a new stream, in bytes. Without it, yamux ends
// the whole connection.
const firstWindow = 256 << 10
