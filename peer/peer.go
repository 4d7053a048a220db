package peer

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/consistency"
	"github.com/exitae337/orchestergo/peer/addresses"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/images/survey"
	"github.com/exitae337/orchestergo/peer/logs/logcopy"
	"github.com/exitae337/orchestergo/peer/loop"
	"github.com/exitae337/orchestergo/peer/monitor"
	"github.com/exitae337/orchestergo/peer/network"
	"github.com/exitae337/orchestergo/peer/requests"
	"github.com/exitae337/orchestergo/peer/requests/taskexec"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/peer/state/quarantine"
	"github.com/exitae337/orchestergo/peer/volumes"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// Config configures a node. Its fields are described in package state.
type Config = state.Config

// Peer is one node. It implements [api.Service] through the embedded parts.
type Peer struct {
	*requests.Requests
	*requests.LogServer
	*requests.ImageLister
	*volumes.Manager
	*network.Network
	*monitor.Monitor
	*taskexec.Executor
	*addresses.Keeper

	ID   api.NodeID
	Boot string // the id of this run of the agent

	state      *state.State
	quarantine *quarantine.Store
	logCopies  *logcopy.Keeper
	loop       *loop.Loop
	old        atomic.Pointer[Old] // set by Linger
}

var _ consistency.Node = (*Peer)(nil) // the server of the API looks for it

// Open checks cfg, opens the table, binds the ports, and builds the parts of a node. The caller has to call Run, which
// closes all that. The context must not end before Run returns.
func Open(ctx context.Context, cfg Config) (*Peer, error) {
	if err := cfg.Check(); err != nil {
		return nil, err
	}
	links, err := openLinks(&cfg)
	if err != nil {
		return nil, err
	}
	s, err := state.Open(ctx, cfg, links)
	if err != nil {
		return nil, err
	}
	p, err := build(s, links)
	if err != nil {
		s.Close()
		return nil, err
	}
	s.RPC.Serve()
	return p, nil
}

// build makes the parts of a node, each from those before it.
func build(s *state.State, links state.Links) (*Peer, error) {
	p := &Peer{ID: s.ID, Boot: s.Boot, state: s}
	host, err := tunnelHost(s.Config, links)
	if err != nil {
		return nil, err
	}
	p.Network, err = network.New(s, host)
	if err != nil {
		return nil, err
	}
	transfers := openImages(s, p.Network.Tunnel())
	surveyor := survey.New(s, transfers)
	s.Surveyor = surveyor
	p.quarantine = quarantine.New(s)
	p.Monitor = monitor.New(s, p.Network, p.quarantine, transfers)
	p.Manager = volumes.New(s, p.Network.Tunnel(), p.Monitor)
	p.logCopies = logcopy.New(s)
	p.loop = loop.New(s, p.Manager, p.Network, transfers, p.logCopies)
	p.loop.BeforeReady = func(ctx context.Context) {
		surveyor.BeforeJoining(ctx)
		p.Monitor.SampleBeforeBidding(ctx)
	}
	p.Executor = taskexec.New(s)
	p.Keeper = addresses.New(s, p.Network.ClosedPorts)
	p.LogServer = requests.NewLogServer(s, p.Network, p.logCopies)
	p.ImageLister = requests.NewImageLister(s)
	s.FindPulled = p.FindPulled
	p.Requests = requests.New(s, requests.Parts{
		Auctioneer: p.loop.Auctioneer, Images: transfers, Monitor: p.Monitor, Network: p.Network, Quarantine: p.quarantine,
		ImageLister: p.ImageLister, Search: p.Search,
	})
	return p, nil
}

// Run returns when ctx ends, when the node has left, or when something breaks that a node cannot do
// without. Tasks go on: the next agent on the data directory looks after them, or the other nodes
// do.
//
// If the host is shutting down, it first sends a last update to the copies of its volumes. It then stops in this order: it hands its
// floating addresses over, begins nothing new, tells the other nodes, waits for what is under way, closes the streams, then gossip,
// and last the table, to which everything before may still write.
func (p *Peer) Run(ctx context.Context) error {
	defer p.close()
	table := newLayer(ctx, p.state.Table.Run, func(ctx context.Context) error { return p.state.Journal.Run(ctx, p.state.EventLog) })
	members := newLayer(ctx, p.state.Membership.Run)
	conditions := func() []alerts.Condition { return slices.Concat(p.Manager.Conditions(), p.AddressConditions()) }
	watch := func(ctx context.Context) error { return p.Monitor.Run(ctx, conditions) }
	work := newLayer(ctx, p.loop.Run, p.Manager.Run, p.Network.Run, watch, p.quarantine.Run, p.logCopies.Run, p.WatchSecret,
		p.state.Reseal, p.state.WatchLoss, p.state.WatchBans, p.forgetRemoved, p.recallUnbanned, p.state.WatchDisk, p.countOldAgents)
	stopAddresses := p.KeepAddresses()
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

	reloads := p.old.Load() != nil
	hostStops := asked && !reloads && p.state.Config.HostStops != nil && p.state.Config.HostStops()
	if hostStops {
		p.loop.PrepareForShutdown()
	}

	switch {
	case !asked:
		stopAddresses(addresses.Leaves)
	case reloads:
		stopAddresses(addresses.Reloads)
	default:
		stopAddresses(addresses.Stops)
	}
	p.state.End()
	work.cancel()
	if asked { // a node that ends because something broke does not promise to be back
		p.loop.SayGoodbye(reloads, hostStops) // first, since a busy disk can hold up each later step for seconds
	}
	err := work.end()
	p.loop.Finish()
	if left {
		p.loop.Depart()
		err = errors.Join(err, ErrLeft)
	}
	p.loop.StopAuctions()
	if fault := members.end(); disk.IsFull(fault) {
		p.state.Log.WithError(fault).Warn("failed to save the addresses of the other nodes; they may be outdated when the agent restarts")
	} else {
		err = errors.Join(err, fault)
	}
	p.state.RPC.Close()
	return errors.Join(err, table.end())
}

// close releases what Open took, but for what an [Old] needs.
func (p *Peer) close() {
	p.state.StopFlows()
	p.Manager.Close()
	if p.old.Load() != nil {
		p.Network.Tunnel().StopHandlers()
		p.state.Release()
		return
	}
	p.Network.Close()
	p.state.Close()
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
