// Package loop does what the core of a node decides.
//
// The loop looks once a second, and soon after a change: it asks the core what to do, and begins that. What takes
// several steps is a flow of the core, whose effects are carried out here, one after the other. The loop also holds
// auctions and bids in those of other nodes, and tells the core which containers there are. It decides nothing itself.
package loop

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/bidding/auctions"
	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/gossip/tunnel"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/internal/images"
	"github.com/exitae337/orchestergo/peer/internal/mesh"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/volume/migrate"
	"github.com/exitae337/orchestergo/peer/volume/replicate"
	"github.com/exitae337/orchestergo/peer/volume/scrub"
	"github.com/exitae337/orchestergo/runtime"
)

const restartGrace = 60 * time.Second // how long a node that stops asks the others to wait for it

// Loop carries out what the core decides. Use New, Open and Run, in this order.
type Loop struct {
	*state.State
	Auctioneer *auctions.Auctioneer
	Names      *mesh.Names    // the services, as tasks of this node reach them
	Images     *images.Images // copies of images from and to other nodes; nil without a driver that has them
	Left       chan struct{}  // this node is leaving, and nothing holds it any more

	carry    *migrate.Carry    // named volumes from and to other nodes; nil without a driver that has them as files
	copies   *replicate.Copies // of named volumes, on and from other nodes; nil if carry is
	scrub    *scrub.Scrubber   // verifies the copies on this node; nil if copies is
	auctions *p2p.Server       // answers auctioneers
	links    *tunnel.Links     // connections between tasks of two nodes; nil in virtual time
	turns    atomic.Uint64     // how often the loop has looked
	relist   chan struct{}     // containers may have changed
	recheck  chan struct{}     // a driver may have changed
	ops      sync.WaitGroup    // goroutines of the loop's actions

	startSlots chan struct{} // one for each start under way
	waiting    atomic.Int64  // starts that wait for one of these
	listAsked  atomic.Uint64 // lists of containers that were asked for
	listing    chan struct{} // full while containers are listed; guards the next two
	listBegun  uint64        // listAsked when the last list began
	listNext   time.Time     // the next one begins no earlier

	observing sync.Mutex // guards observed; never held for long
	observed  []func()   // functions for the next look, see observe

	views      views
	mounted    atomic.Pointer[map[string]core.Mounted] // what the core has noted of file systems, for readers without its lock
	mountsNote sync.Mutex                              // held while it is noted on which file systems data are
	engineNote sync.Mutex                              // held while the id of the container engine is read or written

	// The lock of the state guards all below.
	queued        []func(context.Context) // for the loop to begin
	published     map[string]string       // the tags that were gossiped last
	publishAt     time.Time               // small changes of them wait until then
	savesReplaced bool                    // earlier versions of jobs are being written to disk
}

// New returns a loop that does nothing yet.
func New(s *state.State) *Loop {
	p := &Loop{
		State: s, Left: make(chan struct{}, 1), relist: make(chan struct{}, 1), recheck: make(chan struct{}, 1),
		startSlots: make(chan struct{}, state.MaxStarts()), listing: make(chan struct{}, 1),
	}
	for _, d := range s.Drivers {
		if r, ok := d.(runtime.RegistryDriver); ok {
			r.UseLogins(p.login)
		}
	}
	if state.DriverWith[runtime.EngineRenamer](s) != nil {
		s.Core.CompareEngines()
	}
	p.loadMounts()
	return p
}

// Open begins to answer auctions. The table has to be open. Carried is nil in virtual time. Close closes it.
func (p *Loop) Open(carried *tunnel.Links) {
	p.loadReplaced()
	if p.links = carried; carried != nil {
		p.openImages()
		p.openCarry()
		p.openScrub()
	}
	p.openNames()
	p.openAuctions()
}

// Run does all that, until ctx ends.
func (p *Loop) Run(ctx context.Context) error {
	work, ctx := errgroup.WithContext(ctx)
	for _, f := range []func(context.Context) error{p.loop, p.watchContainers, p.watchSiblings, p.watchClocks, p.watchViews, p.runScrub, p.watchdog, p.watchTwins, p.watchEngine, p.runNames} {
		work.Go(func() error { return f(ctx) })
	}
	return work.Wait()
}

// Finish waits for what is under way after Run, and tells the core how it ended.
func (p *Loop) Finish() {
	p.ops.Wait()
	p.Lock()
	p.runObserved()
	p.UnlockAndPut()
}

// StopAuctions answers no more auctions.
func (p *Loop) StopAuctions() { p.auctions.Close() }

// Close releases what Open took. It may be called again, and after Run.
func (p *Loop) Close() {
	p.Lock()
	p.Core.StopFlows()
	p.Unlock()
	if p.copies != nil {
		p.copies.Close()
	}
	if p.links != nil {
		if err := p.links.Close(); err != nil {
			p.Log.WithError(err).Warn("the connections between tasks could not be closed")
		}
		p.links = nil
	}
}
