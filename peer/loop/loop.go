// Package loop executes the decisions of a node's core.
//
// The loop ticks once a second, and soon after a change. On each tick it asks the core for actions and starts them. An action with several
// steps is a flow: a coroutine of the core that requests I/O steps, called effects, which the loop executes in order. The loop also holds
// auctions, bids in the auctions of other nodes, and reports the node's containers to the core. It makes no decisions itself.
package loop

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding/auctions"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/images"
	"github.com/exitae337/orchestergo/peer/logs/logcopy"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
)

// restartGrace is how long a stopping agent asks the other nodes to wait before they move its tasks.
const restartGrace = 60 * time.Second

// Network is the part of package network that the loop uses.
type Network interface {
	// Join adds the settings to the spec that a starting task needs to reach services.
	Join(ctx context.Context, job api.Job, spec *runtime.Spec) error
	// TasksChanged is called after each list of containers.
	TasksChanged()
	// FilterFault returns an error if the driver that provides the task network must not start tasks.
	FilterFault() error

	state.Services
}

// Loop executes what the core decides.
type Loop struct {
	Auctioneer *auctions.Auctioneer
	Left       chan struct{} // signaled when this node is leaving and no task or volume holds it back
	// BeforeReady is called just before the node becomes ready, and so before its first bid. It has to be set before Run.
	BeforeReady func(context.Context)

	state *state.State
	cfg   *state.Config      // shorthand for state.Config
	log   logrus.FieldLogger // shorthand for state.Log

	volumes   Volumes         // manages the data of tasks
	network   Network         // connects tasks with services
	images    *images.Images  // nil if the node transfers no images
	logCopies *logcopy.Keeper // copies the output of batch tasks
	auctions  *p2p.Server     // answers the auctioneers of other nodes
	ticks     atomic.Uint64   // number of completed ticks
	relist    chan struct{}   // signaled when containers may have changed
	recheck   chan struct{}   // signaled when a driver may have failed or recovered
	ops       sync.WaitGroup  // goroutines that execute actions

	startSlots     chan struct{} // semaphore with one token for each task start in progress
	listRequests   atomic.Uint64 // number of container listings requested so far
	listLock       chan struct{} // held while containers are listed; guards listServedUpTo and nextListAt
	listServedUpTo uint64        // value of listRequests when the last listing started
	nextListAt     time.Time     // earliest start of the next listing

	observedMu sync.Mutex // guards observed; never held for long
	observed   []func()   // functions for the next tick, see observe

	// The fields below are guarded by the core's lock (state.Update), because they must change atomically with the core. As a result, the
	// first tick that sees a queued flow's changes to the core also runs that flow.
	queued        []func(context.Context) // flows that were started outside a tick, for the next one to run
	savingHistory bool                    // earlier versions of jobs are being written to disk
}

// New returns the loop of a node, registers its RPC handlers, and begins to answer auctions.
func New(s *state.State, volumes Volumes, network Network, transfers *images.Images, logCopies *logcopy.Keeper) *Loop {
	l := &Loop{
		Left:       make(chan struct{}, 1),
		state:      s,
		cfg:        &s.Config,
		log:        s.Log,
		volumes:    volumes,
		network:    network,
		images:     transfers,
		logCopies:  logCopies,
		relist:     make(chan struct{}, 1),
		recheck:    make(chan struct{}, 1),
		startSlots: make(chan struct{}, state.MaxStarts()),
		listLock:   make(chan struct{}, 1),
	}

	for _, driver := range s.Drivers {
		if registryDriver, ok := driver.(runtime.RegistryDriver); ok {
			registryDriver.UseLogins(l.registryCredentials)
		}
	}

	// This reads files with the core locked, which is acceptable because there is little contention at startup.
	s.Update(l.loadHistories)

	l.openAuctions()
	l.registerHandlers()
	return l
}

// Run runs the tick loop and the background watchers for containers, clocks and clones. It returns when ctx is done or any of them fails.
func (l *Loop) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return l.runTicks(ctx) })
	group.Go(func() error { return l.watchContainers(ctx) })
	group.Go(func() error { return l.watchLeftovers(ctx) })
	group.Go(func() error { return l.watchClocks(ctx) })
	group.Go(func() error { return l.watchdog(ctx) })
	group.Go(func() error { return l.watchForClones(ctx) })
	group.Go(func() error { return l.runSubmitted(ctx) })
	return group.Wait()
}

// Finish waits for the actions that are still in progress after Run has returned, and delivers their last reports to the core.
func (l *Loop) Finish() {
	l.ops.Wait()
	l.update(func(*core.Core) { l.runObserved() })
}

// StopAuctions stops answering the calls for bids and the awards of other nodes.
func (l *Loop) StopAuctions() { l.auctions.Close() }

// registerHandlers registers the RPC handlers for coordination between nodes, and for requests that need the loop to run a flow.
func (l *Loop) registerHandlers() {
	e := l.state.RPC
	rpc.Time.Handle(e, serveTime)
	rpc.Goodbye.Handle(e, l.serveGoodbye)
	rpc.Release.Handle(e, l.serveRelease)
	rpc.Coordinates.Handle(e, l.serveCoordinates)
	rpc.RestartTask.Handle(e, l.serveRestart)
}
