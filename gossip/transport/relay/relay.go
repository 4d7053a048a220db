// Package relay connects two nodes that cannot dial each other, through a third one that both can dial.
//
// Every node is a relay for the others, and nothing is configured or gossiped. When A wants B through R:
//
//  1. A asks R. R refuses unless it has direct connections with both, so there are no chains of relays.
//  2. R makes a random ticket, and sends it to B and then to A.
//  3. Both dial the gossip port of R, and send [Label] and the ticket.
//  4. R has the kernel copy between the two sockets until one of them ends.
//  5. A and B make their usual handshake on the sockets ([p2p.Circuits]), so R cannot read the traffic.
//
// libp2p's own relay carries a circuit inside the connection between R and B, where a backup would queue before the packets by which
// nodes notice failures. Here each connection has its own pair of sockets.
//
// A node relays at most 4,096 connections, and 512 at the request of one node. Two nodes need two: the main and the data connection.
package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	requestProtocol  protocol.ID = "/orch/relay/1"          // asks a relay for a ticket
	callbackProtocol protocol.ID = "/orch/relay/callback/1" // a relay asks the other node to come with the ticket

	maxCircuits        = 4096
	maxCircuitsPerPeer = 512

	// ticketTime is how long a relay waits for the two sockets. They take five round trips, which a full uplink makes slow.
	ticketTime = 10 * time.Second
	// drainEvery is how often Drain counts the circuits.
	drainEvery = 250 * time.Millisecond
)

// Label begins a connection to a gossip port that is to be relayed. It is as long as the label of gossip's own streams.
const Label = "\xf5\x04orch"

var frameLimits = wire.Limits{Bytes: 1 << 10, Elements: 64}

// A ticket pairs the two sockets of a circuit. It admits nobody to anything: the handshake on the sockets does.
type ticket [16]byte

// request asks for a circuit to the node To. With Dry it only asks whether there could be one.
type request struct {
	To   peer.ID `json:"to"`
	Bulk bool    `json:"bulk,omitempty"`
	Dry  bool    `json:"dry,omitempty"`
}

// grant is the response to a request, and the request of a callback.
type grant struct {
	Ticket ticket `json:"ticket"`
	Error  string `json:"error,omitempty"`
}

// Config configures a Relay. All fields are needed.
type Config struct {
	Host     host.Host     // the node's main host
	Circuits *p2p.Circuits // of that host

	// GossipAddr returns the gossip address of a member. No other address is dialled, whatever a peer says.
	GossipAddr func(peer.ID) (netip.AddrPort, bool)
	// Dial opens a TCP connection, which must be a *net.TCPConn.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)

	Log logrus.FieldLogger
}

// A Relay is one node's part in circuits: it relays those of others, and opens and accepts its own.
type Relay struct {
	cfg      Config
	server   *p2p.Server
	circuits *p2p.StreamLimit // those that this node relays
	ctx      context.Context  // ends with Close
	cancel   context.CancelFunc
	current  context.Context // ends with Retire or Close
	retire   context.CancelFunc
	copying  sync.WaitGroup
	bytes    atomic.Uint64
	open     atomic.Int64

	mu      sync.Mutex // guards waiting
	waiting map[ticket]*pending
}

// Open begins to relay, and lets the hosts of cfg.Circuits dial through other relays. The caller must close the Relay.
func Open(cfg Config) *Relay {
	r := &Relay{
		cfg: cfg, server: p2p.NewServer(cfg.Host, cfg.Log), waiting: map[ticket]*pending{},
		circuits: p2p.NewStreamLimit(maxCircuits, maxCircuitsPerPeer),
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.current, r.retire = context.WithCancel(r.ctx)
	streams := p2p.NewStreamLimit(1024, 128) // when a relay is back, all its circuits are asked for at once
	r.server.Handle(requestProtocol, p2p.Handler{Streams: streams, Limits: frameLimits, Timeout: ticketTime, Serve: r.serveRequest})
	r.server.Handle(callbackProtocol, p2p.Handler{Streams: streams, Limits: frameLimits, Timeout: ticketTime, Serve: r.serveCallback})
	cfg.Circuits.SetDialer(r.dial)
	return r
}

// Close ends the circuits that this node relays, and waits for that.
func (r *Relay) Close() {
	r.cancel()
	r.server.Close()
	r.copying.Wait()
}

// Retire ends the circuits of main connections. Their nodes then connect through the successor of this agent, and retire their data
// connections, whose circuits go on.
func (r *Relay) Retire() { r.retire() }

// Drain returns when this node relays no circuits, or ctx has ended. It waits for silent circuits too: they are encrypted, so a relay
// cannot tell whether a request awaits its answer.
func (r *Relay) Drain(ctx context.Context) {
	for r.open.Load() > 0 && ctx.Err() == nil {
		timing.Sleep(ctx, drainEvery)
	}
}

// Stats returns how many circuits this node relays now, and how many bytes it has relayed in all. The count of bytes lags by up to
// 64 KiB for each direction of a circuit.
func (r *Relay) Stats() (circuits int, bytes uint64) { return int(r.open.Load()), r.bytes.Load() }

// Offers reports whether the node via would relay a connection to the node to.
func (r *Relay) Offers(ctx context.Context, via, to peer.ID) bool {
	_, err := r.ask(ctx, via, requestProtocol, request{To: to, Dry: true})
	return err == nil
}

// ask sends a request on the connection with a node. It does not dial.
func (r *Relay) ask(ctx context.Context, node peer.ID, id protocol.ID, q any) (ticket, error) {
	var g grant
	if err := p2p.Request(network.WithNoDial(ctx, "relay"), r.cfg.Host, node, id, frameLimits, q, &g); err != nil {
		return ticket{}, err
	}
	if g.Error != "" {
		return ticket{}, fmt.Errorf("%.200s", g.Error)
	}
	return g.Ticket, nil
}

// dial is the [p2p.CircuitDialer].
func (r *Relay) dial(ctx context.Context, via, to peer.ID, bulk bool) (*net.TCPConn, error) {
	t, err := r.ask(ctx, via, requestProtocol, request{To: to, Bulk: bulk})
	if err != nil {
		return nil, fmt.Errorf("cannot query the relay %s: %w", via, err)
	}
	return r.present(ctx, via, t)
}

// serveCallback opens this node's end of a circuit that another node has asked for.
func (r *Relay) serveCallback(ctx context.Context, s *p2p.Stream) error {
	var g grant
	if err := s.Receive(&g); err != nil {
		return err
	}
	via := s.Conn().RemotePeer()
	socket, err := r.present(ctx, via, g.Ticket)
	if err == nil {
		err = r.cfg.Circuits.Accept(ctx, socket, via)
	}
	return respond(s, g.Ticket, err)
}

// present dials a relay, and sends it the ticket.
func (r *Relay) present(ctx context.Context, via peer.ID, t ticket) (*net.TCPConn, error) {
	addr, ok := r.cfg.GossipAddr(via)
	if !ok {
		return nil, fmt.Errorf("relay node %s is not in the cluster", via)
	}
	c, err := r.cfg.Dial(ctx, "tcp", addr.String())
	if err != nil {
		return nil, fmt.Errorf("cannot dial the relay: %w", err)
	}
	if _, err := c.Write(append([]byte(Label), t[:]...)); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot send the ticket to the relay: %w", err), c.Close())
	}
	return c.(*net.TCPConn), nil
}

// respond sends the ticket, or else the error.
func respond(s *p2p.Stream, t ticket, err error) error {
	if err != nil {
		return s.Send(grant{Error: err.Error()})
	}
	return s.Send(grant{Ticket: t})
}
