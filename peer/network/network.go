// Package network carries connections to tasks: from other tasks, from ingress ports, from domains, and from
// orch port-forward.
//
// It follows the state of the node, and tells its parts what there is: mesh (DNS, and the proxy for TCP and UDP),
// httpproxy (requests at domains) and certifier (their certificates). All of them reach a task in one way, see
// dial.go. Package core/domains decides which sites there are, and who orders a certificate. Package enforcer keeps
// apart the jobs that share no network.
package network

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/network/certifier"
	"github.com/exitae337/orchestergo/peer/network/enforcer"
	"github.com/exitae337/orchestergo/peer/network/httpproxy"
	"github.com/exitae337/orchestergo/peer/network/mesh"
	"github.com/exitae337/orchestergo/peer/network/requestlog"
	"github.com/exitae337/orchestergo/peer/reload"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A Network is the part of a node that carries connections. It implements the methods of [api.Service] for services, and most of
// those for domains.
type Network struct {
	*enforcer.Enforcer // has the requests about networks

	state *state.State
	cfg   *state.Config      // that of state
	log   logrus.FieldLogger // that of state

	certifier *certifier.Certifier
	proxy     *httpproxy.Proxy
	mesh      *mesh.Mesh
	tunnel    *tunnel.Tunnel // nil in most tests in virtual time

	requestLog *requestlog.Log

	// Only followServices uses these.
	services status.ServiceTracker
	sites    domains.SiteTracker

	monitoredMu sync.Mutex
	monitored   domains.SiteTracker // for Certificates, which cannot wait for followServices

	stopMesh     func()        // ends the mesh, if Run has started it, and waits for that
	tookOver     chan struct{} // closed when no predecessor has the ports any more
	lingers      atomic.Bool   // connections outlive Run
	retiredLinks retiredLinks
	passwords    passwordFiles
}

// New opens the tunnel to the other nodes, on a libp2p host of its own, and registers the RPC handlers. If host is
// nil, the node has no tunnel and opens no ports, since real sockets would stop virtual time.
func New(s *state.State, host *p2p.Config) (*Network, error) {
	certificates, err := certifier.New(s)
	if err != nil {
		return nil, err
	}
	n := &Network{state: s, cfg: &s.Config, log: s.Log, certifier: certificates, stopMesh: func() {}, tookOver: make(chan struct{})}
	n.requestLog = requestlog.New(n.cfg.Dir.File(identity.Requests), n.log)
	n.proxy = httpproxy.New(n.proxyConfig())
	n.mesh = mesh.Open(n.meshConfig())
	n.Enforcer = enforcer.New(s, n.mesh)
	if err := n.StoreDefault(); err != nil {
		return nil, err
	}

	rpc.ClosedPorts.Handle(s.RPC, n.serveClosedPorts)
	if host == nil {
		return n, nil
	}
	n.tunnel, err = tunnel.Open(tunnel.Config{
		Host: s.RPC.Host, Data: *host, Accept: n.accept, MaxAccepted: mesh.MaxConnections(),
		OnRetire: n.renewPools, Refuses: s.Membership.Refuses, Log: s.Log,
	})
	if err != nil {
		return nil, err
	}
	s.Membership.WatchData(n.tunnel.Conns)
	s.RPC.UseTunnel(n.tunnel, s.Membership.CrossesNAT)
	return n, nil
}

func (n *Network) proxyConfig() httpproxy.Config {
	return httpproxy.Config{
		Certificate:    n.certifier.Certificate,
		Challenge:      n.certifier.Challenge,
		Observe:        n.requestLog.Add,
		MaxConnections: mesh.MaxConnections() / 2,
		Log:            n.log,
		Dial: func(ctx context.Context, t httpproxy.Task) (io.ReadWriteCloser, error) {
			return n.mesh.DialTask(ctx, "the domains", t.Node, t.Attempt, uint16(t.Port))
		},
	}
}

func (n *Network) meshConfig() mesh.Config {
	cfg := mesh.Config{
		Node:        n.state.ID,
		File:        n.cfg.Dir.File(identity.Services),
		PublishOn:   n.cfg.PublishOn,
		Listen:      n.cfg.Listen,
		Dial:        n.dialTask,
		DialSession: n.dialSession,
		RoundTrip:   n.roundTrip,
		Join:        joinConns,
		Domains:     n.ServeDomains,
		Log:         n.log,

		DefaultHostIP: n.state.PublishOn,
	}
	if d := n.state.DriverWith[runtime.NetworkDriver](); d != nil {
		cfg.OpenGateway = func(ctx context.Context) (runtime.Gateway, error) {
			defer n.TasksChanged()
			return d.OpenNetwork(ctx)
		}
		cfg.ReportNetwork = n.reportNetwork
		cfg.Resolvers = d.Resolvers
	}
	return cfg
}

// Tunnel returns the tunnel, which carries images and volumes too, or nil if the node has none.
func (n *Network) Tunnel() *tunnel.Tunnel { return n.tunnel }

// Run carries connections and keeps the certificates current, until ctx ends.
func (n *Network) Run(ctx context.Context) error {
	work, ctx := errgroup.WithContext(ctx)
	work.Go(func() error { return n.certifier.Run(ctx) })
	work.Go(func() error { return n.testTaskNetwork(ctx) })
	if n.tunnel != nil {
		work.Go(func() error { return n.runMesh(ctx) })
	}
	return work.Wait()
}

// runMesh starts the mesh and keeps it up to date, until ctx ends. Then it stops the mesh, unless n lingers.
func (n *Network) runMesh(ctx context.Context) error {
	running, stop := context.WithCancel(context.WithoutCancel(ctx)) // the last connections need the mesh
	var ended sync.WaitGroup
	ended.Go(func() { n.mesh.Run(running) })
	n.stopMesh = func() {
		stop()
		ended.Wait()
	}
	if err := n.takeOver(ctx); err != nil {
		return err
	}
	_, _ = n.Enforce(ctx) // before the mesh accepts anything; FilterFault has the error
	var following sync.WaitGroup
	following.Go(func() { n.FollowTasks(ctx) })
	following.Go(func() { n.CheckPrediction(ctx) })
	n.followServices(ctx)
	following.Wait()
	if n.lingers.Load() {
		ended.Go(func() { n.FollowSuccessor(running) })
		return nil
	}
	n.mesh.StopAccepting()
	last, cancel := context.WithTimeout(running, reload.StopTime)
	defer cancel()
	n.drain(last, checkEvery)
	n.state.Membership.DrainRelay(last)
	n.stopMesh()
	return nil
}

// drain waits until ctx ends for the open requests and connections, also those that have come through other nodes. It looks that often.
func (n *Network) drain(ctx context.Context, every time.Duration) {
	n.proxy.Shutdown(ctx)
	for n.mesh.Connections()+n.tunnel.Accepted() > 0 && ctx.Err() == nil {
		timing.Sleep(ctx, every)
	}
}

// Close ends all connections, and closes the tunnel. It must not be called during Run.
func (n *Network) Close() {
	defer n.requestLog.Close()
	n.stopMesh()
	if n.tunnel == nil {
		return
	}
	if err := n.tunnel.Close(); err != nil {
		n.log.WithError(err).Warn("failed to close the connections between tasks")
	}
}
