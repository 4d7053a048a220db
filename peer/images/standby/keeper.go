// Package standby keeps a second copy of each image that only one node has, so that a failover does not need the registry.
//
// The node that runs a service asks the nodes from [world.World.StandbyNodes] in turn, until one of them has fetched the image.
// Nothing is recorded in the table: after a restart, that node finds the copy by asking for it.
//
// Each node removes its own copies, after it has asked the others who else has the image: see held.go.
package standby

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/time/rate"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/images"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	maxNodes   = 16 // that are asked for one service
	maxFetches = 2  // that may fail in one try, since each costs a request to the registry
	alertAfter = 3  // tries in a row with failed fetches

	fetchLimit = time.Hour
	holderWait = 3 * time.Minute  // for an unreachable node with a copy, which may only be rebooting
	firstPause = 30 * time.Second // after a try without success; it doubles with each one
	checkEvery = 15 * time.Minute // the longest pause, also between two checks that nobody has pruned a copy
)

// A Keeper gets standby copies made for this node's services, and makes them for other nodes.
type Keeper struct {
	state  *state.State
	images *images.Images
	engine runtime.ImageDriver   // nil if this node transfers no images
	store  runtime.StandbyDriver // the same engine; nil if it does not know standby copies

	found    state.Poller
	services map[string]*service // by job; only Run uses it
	fetches  fetchGate

	diskChecks rate.Sometimes // lets the steps that watch the disk at the same time share one check

	removing sync.Mutex   // is held while copies are examined and removed
	freed    atomic.Int64 // how often space has been freed
}

// A service is what a Keeper remembers of one version of a job that runs only on this node.
type service struct {
	hash     string
	holder   api.NodeID // has the standby copy; "" if there is none
	suitable int        // how many nodes could have kept it at the last try
	triedAt  time.Time
	pause    time.Duration
	failures int        // tries in a row with failed fetches
	failedOn api.NodeID // the node of the last failed fetch
}

// New returns the keeper of a node, and registers its RPC handler. It does nothing if transfers is nil.
func New(s *state.State, transfers *images.Images) *Keeper {
	k := &Keeper{state: s, images: transfers, diskChecks: rate.Sometimes{Interval: watchEvery / 2}}
	if transfers != nil {
		k.engine = s.DriverWith[runtime.ImageDriver]()
		k.store = s.DriverWith[runtime.StandbyDriver]()
	}
	if k.store != nil {
		transfers.OnFullDisk(k)
	}
	rpc.FetchStandby.Handle(s.RPC, k.serveFetch)
	return k
}

// Run looks after the images of this node's services, and after its own copies, until ctx ends. It returns nil.
func (k *Keeper) Run(ctx context.Context) error {
	var work sync.WaitGroup
	defer work.Wait()
	if k.store != nil {
		work.Go(func() { k.tidy(ctx) })
	}

	if k.engine != nil {
		k.found.Run(ctx, k.state.View, func(w *world.World) []alerts.Condition { return k.round(ctx, w) })
	}
	return nil
}

// Conditions returns the services whose standby copies keep failing.
func (k *Keeper) Conditions() []alerts.Condition { return k.found.Conditions() }

// round makes a try for each service that is due, and returns the conditions of all.
func (k *Keeper) round(ctx context.Context, w *world.World) (out []alerts.Condition) {
	last := k.services
	k.services = map[string]*service{}
	for _, name := range w.Index.JobsOn(w.Self) {
		job := w.Index.Job(name)
		task := w.LoneImageUser(job)
		if task == nil || task.Owner() != w.Self || job.Spec.Driver != k.engine.Name() {
			continue
		}

		s := last[name]
		if s == nil || s.hash != job.Hash || s.holder != "" && w.Node(s.holder).PresenceAt(time.Now(), holderWait) == world.Gone {
			s = &service{hash: job.Hash}
		}
		k.services[name] = s

		// The copy is checked soon after its node has returned, when the engine is up again too.
		if s.holder != "" && !w.Node(s.holder).Up() {
			s.triedAt = time.Now()
			s.pause = firstPause
		}

		isDue := time.Since(s.triedAt) >= s.pause
		if s.holder != "" && !isDue {
			continue
		}
		if nodes := w.StandbyNodes(job, task); isDue || len(nodes) != s.suitable {
			s.suitable = len(nodes)
			k.try(ctx, job, s, firstFew(nodes))
		}
		if s.failures >= alertAfter {
			out = append(out, alerts.Condition{Fact: alerts.UncopiedImage{Job: name, To: s.failedOn}})
		}
	}
	return out
}

// firstFew returns as many of the nodes as are asked for one service.
func firstFew(nodes []api.NodeID) []api.NodeID { return nodes[:min(len(nodes), maxNodes)] }

// try finds or makes a standby copy on one of the nodes, and sets the time of the next try.
func (k *Keeper) try(ctx context.Context, job *record.Job, s *service, nodes []api.NodeID) {
	if s.holder != "" {
		s.pause = 0
		s.holder = k.findHolder(ctx, job, []api.NodeID{s.holder})
	}
	if s.holder == "" {
		s.holder = k.findHolder(ctx, job, nodes)
	}

	outcomes := map[rpc.StandbyOutcome]int{}
	for _, node := range nodes {
		if s.holder != "" || outcomes[rpc.StandbyFailed] == maxFetches {
			break
		}

		outcome := k.askToFetch(ctx, job, node)
		outcomes[outcome]++
		if outcome == rpc.StandbyFetched {
			s.holder = node
		}
		if outcome == rpc.StandbyFailed {
			s.failedOn = node
		}
	}

	s.triedAt = time.Now()
	s.pause = min(max(2*s.pause, firstPause), checkEvery)
	switch {
	case s.holder != "":
		s.failures = 0
		s.pause = checkEvery
	case outcomes[rpc.StandbyFailed] > 0:
		s.failures++
		if s.failures == 1 {
			s.pause = firstPause // an earlier wait for disk space must not delay the alert
		}
	case outcomes[rpc.StandbyBusy] > 0:
		s.pause = 0
	case outcomes[rpc.StandbyDeclined] == len(nodes):
		s.failures = 0
	}
}

// findHolder returns the first of the nodes that has all images of the job, or "".
func (k *Keeper) findHolder(ctx context.Context, job *record.Job, nodes []api.NodeID) api.NodeID {
	holders := k.findHolders(ctx, job.Spec.Images(), nodes)
	for _, node := range nodes {
		if _, has := holders[node]; has {
			return node
		}
	}
	return ""
}

// findHolders returns those of the nodes that confirm that they have all the images. The value is true if none is a standby copy there.
func (k *Keeper) findHolders(ctx context.Context, names []string, nodes []api.NodeID) map[api.NodeID]bool {
	var peers []peer.ID
	for _, node := range nodes {
		if id, err := k.state.RPC.PeerID(node); err == nil {
			peers = append(peers, id)
		}
	}

	hasStandby := map[peer.ID]bool{}
	for _, name := range names {
		sources := k.images.Find(ctx, name, peers)
		peers = nil
		for _, source := range sources {
			peers = append(peers, source.Node)
			hasStandby[source.Node] = hasStandby[source.Node] || source.Standby
		}
	}

	holders := map[api.NodeID]bool{}
	for _, id := range peers {
		holders[k.state.RPC.NodeID(id)] = !hasStandby[id]
	}
	return holders
}

// askToFetch has a node fetch the job's images. It returns "" if the outcome is unknown.
func (k *Keeper) askToFetch(ctx context.Context, job *record.Job, node api.NodeID) rpc.StandbyOutcome {
	req := rpc.StandbyRequest{Job: job.Spec.Name, Hash: job.Hash}
	for _, name := range job.Spec.Images() {
		image, _ := k.engine.FindImage(ctx, name) // without a size, the other node still watches its disk
		req.Size += image.Size
	}

	resp, _ := rpc.FetchStandby.Allow(fetchLimit).Call(ctx, k.state.RPC, node, req)
	return resp.Outcome
}
