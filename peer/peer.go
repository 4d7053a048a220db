package peer

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/gossip/tunnel"
	"github.com/exitae337/orchestergo/peer/internal/certifier"
	"github.com/exitae337/orchestergo/peer/internal/loop"
	"github.com/exitae337/orchestergo/peer/internal/notifier"
	"github.com/exitae337/orchestergo/peer/internal/requests"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/internal/storage"
	"github.com/exitae337/orchestergo/runtime/disk"
)

// Config configures a node. Its fields are described in package state.
type Config = state.Config

// Peer is one node. It implements [api.Service] through the embedded Requests and Manager, and [api.Notifier] likewise.
// Use New, Open and Run, in this order.
type Peer struct {
	*requests.Requests
	*notifier.Notifier
	*storage.Manager

	ID   api.NodeID
	Boot string // the id of this run of the agent

	state     *state.State
	loop      *loop.Loop
	certifier *certifier.Certifier
}

var _ api.VolumeVerifier = (*Peer)(nil) // the server of the API looks for it

var _ api.Rebalancer = (*Peer)(nil) // likewise

// New checks cfg and returns a node that does nothing yet.
func New(cfg Config) (*Peer, error) {
	s, err := state.New(cfg)
	if err != nil {
		return nil, err
	}
	certificates, err := certifier.New(s)
	if err != nil {
		return nil, err
	}
	rq := requests.New(s)
	return &Peer{
		Requests: rq, Notifier: notifier.New(s, rq.Alerts), ID: s.ID, Boot: s.Boot,
		state: s, loop: loop.New(s, certificates), certifier: certificates,
	}, nil
}

// Open opens the table and binds the ports. Run closes them; if Open fails, it closes them itself.
// ctx must not end before Run returns.
func (p *Peer) Open(ctx context.Context) (err error) {
	defer func() {
		if err != nil {
			p.close()
		}
	}()
	h := p.state.Config.Host
	var circuits *p2p.Circuits // nodes in virtual time have no relays, and no filter
	var filter *p2p.Filter
	if h == nil {
		circuits, filter = p2p.NewCircuits(), p2p.NewFilter(p.state.Config.Advertise)
		if h, err = openHost(p.state.Config, circuits, filter); err != nil {
			return err
		}
		p.state.Config.PeerPort = listenPort(h)
	}
	if err = p.state.OpenTable(h); err != nil {
		return err
	}
	if err = p.state.OpenGossip(ctx, circuits, filter); err != nil {
		return err
	}
	var tunnels *tunnel.Tunnel // nodes in virtual time have none, unless their host says how
	if _, virtual := p.state.Config.Host.(virtualHost); virtual || p.state.Config.Host == nil {
		if tunnels, err = p.openTunnels(circuits); err != nil {
			return err
		}
		p.state.RPC.UseTunnel(tunnels, p.state.Membership.CrossesNAT)
	}
	p.Manager = storage.New(p.state, tunnels, p.Watcher())
	p.loop.Open(tunnels, p.Manager, p.Manager.Survey())
	p.Manager.OnDamage(p.loop.Survey.Suspect)
	p.Requests.UseSurvey(p.loop.Survey)
	p.Requests.UseDomains(p.certifier, p.loop.Proxy)
	p.Requests.Open(p.loop.Auctioneer, p.loop.Mesh, p.loop.Images)
	p.ServeNotifications()
	p.state.RPC.Serve()
	return nil
}

// Run returns when ctx ends, when the node has left, or when something breaks that a node cannot do
// without. Tasks go on: the next agent on the data directory looks after them, or the other nodes
// do.
//
// It stops in this order: it begins nothing new, tells the other nodes, waits for what is under
// way, closes the streams, then gossip, and last the table, to which everything before may still
// write.
func (p *Peer) Run(ctx context.Context) error {
	defer p.close()
	table := newLayer(ctx, p.state.Table.Run, func(ctx context.Context) error { return p.state.Journal.Run(ctx, p.state.EventLog) })
	members := newLayer(ctx, p.state.Membership.Run)
	work := newLayer(ctx, p.loop.Run, p.Manager.Run, p.TidyQuarantine, p.WatchSecret, p.WatchAlerts,
		p.Notify, p.certifier.Run, p.state.Reseal, p.state.WatchLoss, p.forgetRemoved, p.state.WatchDisk)
	asked, left := false, false
	select {
	case <-ctx.Done():
		asked = true
	case <-p.loop.Left:
		left = true
	case <-table.ctx.Done():
	case <-members.ctx.Done():
	case <-work.ctx.Done():
	}
	p.state.End()
	work.cancel()
	if asked { // a node that ends because something broke does not promise to be back
		p.loop.SayGoodbye() // first, since a busy disk can hold up each later step for seconds
	}
	err := work.end()
	p.loop.Finish()
	if left {
		p.loop.Depart()
		err = errors.Join(err, ErrLeft)
	}
	p.loop.StopAuctions()
	if fault := members.end(); disk.IsFull(fault) {
		p.state.Log.WithError(fault).Warn("the next agent may not know the latest addresses of the other nodes")
	} else {
		err = errors.Join(err, fault)
	}
	p.state.RPC.Close()
	return errors.Join(err, table.end())
}

// A layer is a group of goroutines of the node that stop together.
type layer struct {
	ctx    context.Context // ends when one of them does
	cancel context.CancelFunc
	group  *errgroup.Group
}

// newLayer runs components until end is called. They get the values of parent but do not end with
// it, since layers stop one after the other.
func newLayer(parent context.Context, run ...func(context.Context) error) *layer {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	l := &layer{cancel: cancel}
	l.group, l.ctx = errgroup.WithContext(ctx)
	for _, f := range run {
		l.group.Go(func() error { return f(l.ctx) })
	}
	return l
}

// end stops the layer and waits for it. If the layer failed, end returns the error.
func (l *layer) end() error {
	l.cancel()
	if err := l.group.Wait(); err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// close releases what Open took. It may be called again, and after Run.
func (p *Peer) close() {
	p.state.StopFlows()
	if p.Manager != nil {
		p.Manager.Close()
	}
	p.loop.Close()
	p.state.Close()
}

// State returns what the node knows, for tests.
func (p *Peer) State() *state.State { return p.state }
