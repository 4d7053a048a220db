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

	"github.com/exitae337/orchestergo/bidding/auctions"
	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/gossip/tunnel"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/internal/certifier"
	"github.com/exitae337/orchestergo/peer/internal/httpproxy"
	"github.com/exitae337/orchestergo/peer/internal/images"
	"github.com/exitae337/orchestergo/peer/internal/mesh"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/internal/survey"
	"github.com/exitae337/orchestergo/runtime"
)

// restartGrace is how long a node that stops asks the others to wait for it before they move its tasks.
const restartGrace = 60 * time.Second

// Loop executes what the core decides. Use New, Open and Run, in this order.
type Loop struct {
	Auctioneer *auctions.Auctioneer
	Mesh       *mesh.Mesh       // DNS and proxy, through which tasks of this node reach services
	Proxy      *httpproxy.Proxy // serves the domains
	Images     *images.Images   // transfers images from and to other nodes; nil without a driver that has images
	Survey     *survey.Survey   // finds faults of replicas and images that no record shows
	Left       chan struct{}    // gets a value when this node is leaving, and no task or volume keeps it any more

	state *state.State
	cfg   *state.Config      // that of state
	log   logrus.FieldLogger // that of state

	storage   Storage              // looks after the data of tasks
	certifier *certifier.Certifier // has the certificates of the domains
	auctions  *p2p.Server          // answers the auctioneers of other nodes
	tunnels   *tunnel.Tunnel       // for connections between tasks of two nodes; nil in most tests in virtual time
	ticks     atomic.Uint64        // how often the loop has ticked
	relist    chan struct{}        // has a value if containers may have changed
	recheck   chan struct{}        // has a value if a driver may have begun or ceased to work
	ops       sync.WaitGroup       // goroutines that execute actions

	startSlots chan struct{} // has a value for each start of a task that is under way
	waiting    atomic.Int64  // starts that wait for room in startSlots
	listAsked  atomic.Uint64 // how many lists of containers were asked for
	listing    chan struct{} // full while containers are listed; guards the next two
	listBegun  uint64        // listAsked when the last list began
	listNext   time.Time     // the next list begins no earlier

	observedMu sync.Mutex // guards observed; never held for long
	observed   []func()   // functions for the next tick, see observe

	// The fields below have no mutex of their own: they are used only inside state.Update, since they change in one step with the core.
	// So the tick that first sees what a queued flow has done to the core also begins that flow.
	queued        []func(context.Context) // flows that were started outside a tick, for the next one to run
	savesReplaced bool                    // earlier versions of jobs are being written to disk

}

// New returns a loop that does nothing yet.
func New(s *state.State, certificates *certifier.Certifier) *Loop {
	l := &Loop{
		state: s, cfg: &s.Config, log: s.Log, certifier: certificates,
		Left: make(chan struct{}, 1), relist: make(chan struct{}, 1), recheck: make(chan struct{}, 1),
		startSlots: make(chan struct{}, state.MaxStarts()), listing: make(chan struct{}, 1),
	}
	for _, d := range s.Drivers {
		if r, ok := d.(runtime.RegistryDriver); ok {
			r.UseLogins(l.login)
		}
	}
	return l
}

// Open opens the mesh and the transfer of images, registers the loop's RPC handlers, and begins to answer auctions. The table
// has to be open. Tunnels may be nil in virtual time; otherwise Close closes it.
func (l *Loop) Open(tunnels *tunnel.Tunnel, storage Storage, data survey.Config) {
	l.storage = storage
	l.state.Update(l.loadReplaced) // it reads files with the core locked, but nobody else needs the core much yet
	if l.tunnels = tunnels; tunnels != nil {
		l.openImages()
	}
	l.openSurvey(data)
	l.openProxy()
	l.openMesh()
	l.openAuctions()
	l.registerHandlers()
}

// Run ticks, and watches containers, clocks and clones, until ctx ends or one of these fails.
func (l *Loop) Run(ctx context.Context) error {
	work, ctx := errgroup.WithContext(ctx)
	for _, f := range []func(context.Context) error{
		l.runTicks, l.watchContainers, l.watchSiblings, l.watchClocks, l.watchdog, l.watchTwins, l.runErrands,
		l.runMesh, l.runSurvey,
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

// Close releases what Open took. It may be called again, and after Run.
func (l *Loop) Close() {
	if l.tunnels != nil {
		if err := l.tunnels.Close(); err != nil {
			l.log.WithError(err).Warn("the connections between tasks could not be closed")
		}
		l.tunnels = nil
	}
}
