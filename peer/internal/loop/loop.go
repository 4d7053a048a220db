// Package loop does what the core of a node decides.
//
// The loop ticks once a second, and soon after a change: it asks the core what to do, and begins that. What takes
// several steps is a flow of the core, whose effects are executed here, one after the other. The loop also holds
// auctions and bids in those of other nodes, and tells the core which containers there are. It decides nothing itself.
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
	"github.com/exitae337/orchestergo/peer/internal/images"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// restartGrace is how long a node that stops asks the others to wait for it before they move its tasks.
const restartGrace = 60 * time.Second

// Network is what the loop needs of package network.
type Network interface {
	// Join lets a task that is about to start reach services, by adding to spec.
	Join(ctx context.Context, job api.Job, spec *runtime.Spec) error
	// TasksChanged is called after each list of containers.
	TasksChanged()
	// FilterFault returns why the driver that has the network of the tasks may start nothing, or nil.
	FilterFault() error

	state.Services
}

// Loop executes what the core decides.
type Loop struct {
	Auctioneer *auctions.Auctioneer
	Left       chan struct{} // gets a value when this node is leaving, and no task or volume keeps it any more
	// BeforeReady is called just before the node becomes ready, and so before its first bid. It has to be set before Run.
	BeforeReady func(context.Context)

	state *state.State
	cfg   *state.Config      // shorthand for state.Config
	log   logrus.FieldLogger // shorthand for state.Log

	volumes  Volumes        // looks after the data of tasks
	network  Network        // connects tasks with services
	images   *images.Images // nil if the node transfers no images
	auctions *p2p.Server    // answers the auctioneers of other nodes
	ticks    atomic.Uint64  // how often the loop has ticked
	relist   chan struct{}  // has a value if containers may have changed
	recheck  chan struct{}  // has a value if a driver may have begun or ceased to work
	ops      sync.WaitGroup // goroutines that execute actions

	startSlots chan struct{} // has a value for each start of a task that is under way
	listAsked  atomic.Uint64 // how many lists of containers were asked for
	listing    chan struct{} // full while containers are listed; guards the next two
	listBegun  uint64        // listAsked when the last list began
	listNext   time.Time     // the next list begins no earlier

	observedMu sync.Mutex // guards observed; never held for long
	observed   []func()   // functions for the next tick, see observe

	// The fields below have no mutex of their own: they are used only inside state.Update, since they change in one step with the core.
	// So the tick that first sees what a queued flow has done to the core also begins that flow.
	queued        []func(context.Context) // flows that were started outside a tick, for the next one to run
	savingHistory bool                    // earlier versions of jobs are being written to disk
}

// New returns the loop of a node, registers its RPC handlers, and begins to answer auctions.
func New(s *state.State, volumes Volumes, network Network, transfers *images.Images) *Loop {
	l := &Loop{
		state: s, cfg: &s.Config, log: s.Log, volumes: volumes, network: network, images: transfers,
		Left: make(chan struct{}, 1), relist: make(chan struct{}, 1), recheck: make(chan struct{}, 1),
		startSlots: make(chan struct{}, state.MaxStarts()), listing: make(chan struct{}, 1),
	}

	for _, d := range s.Drivers {
		if r, ok := d.(runtime.RegistryDriver); ok {
			r.UseLogins(l.login)
		}
	}
	s.Update(l.loadReplaced) // it reads files with the core locked, but nobody else needs the core much yet

	l.openAuctions()
	l.registerHandlers()
	return l
}

// Run ticks, and watches containers, clocks and clones, until ctx ends or one of these fails.
func (l *Loop) Run(ctx context.Context) error {
	work, ctx := errgroup.WithContext(ctx)
	for _, f := range []func(context.Context) error{
		l.runTicks, l.watchContainers, l.watchSiblings, l.watchClocks, l.watchdog, l.watchTwins, l.runErrands,
	} {
		work.Go(func() error { return f(ctx) })
	}
	return work.Wait()
}

// Finish waits for the actions that are under way after Run, and tells the core what they have reported.
func (l *Loop) Finish() {
	l.ops.Wait()
	l.update(func(*core.Core) { l.runObserved() })
}

// StopAuctions stops answering the calls for bids and the awards of other nodes.
func (l *Loop) StopAuctions() { l.auctions.Close() }

// registerHandlers has the loop serve the operations that nodes call for their own work, and those that need its flows.
func (l *Loop) registerHandlers() {
	e := l.state.RPC
	rpc.Time.Handle(e, serveTime)
	rpc.Goodbye.Handle(e, l.serveGoodbye)
	rpc.Release.Handle(e, l.serveRelease)
	rpc.Coordinates.Handle(e, l.serveCoordinates)
	rpc.RestartTask.Handle(e, l.serveRestart)
}
