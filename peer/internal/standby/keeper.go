// Package standby keeps a second copy of each image that only one node has, so that a failover does not need the registry.
//
// The node that runs a service asks the nodes from [world.World.StandbyNodes] in turn, until one of them has fetched the image.
// Nothing is recorded in the table: after a restart, that node finds the copy by asking for it.
package standby

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/images"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	maxNodes   = 16 // that are asked for one service
	maxFetches = 2  // that may fail in one try, since each costs a request to the registry
	alertAfter = 3  // tries in a row with failed fetches

	fetchLimit = time.Hour
	firstPause = 30 * time.Second // after a try without success; it doubles with each one
	checkEvery = 15 * time.Minute // the longest pause, also between two checks that nobody has pruned a copy
)

// A Keeper gets standby copies made for this node's services, and makes them for other nodes.
type Keeper struct {
	state  *state.State
	images *images.Images
	engine runtime.ImageDriver // nil if this node transfers no images

	found    state.Poller
	services map[string]*service // by job; only Run uses it
	fetching atomic.Bool         // this node is fetching a standby copy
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
	k := &Keeper{state: s, images: transfers}
	if transfers != nil {
		k.engine = state.DriverWith[runtime.ImageDriver](s)
	}
	rpc.FetchStandby.Handle(s.RPC, k.serveFetch)
	return k
}

// Run looks after the images of this node's services until ctx ends. It returns nil.
func (k *Keeper) Run(ctx context.Context) error {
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
		if s == nil || s.hash != job.Hash || s.holder != "" && !w.Node(s.holder).Up() {
			s = &service{hash: job.Hash}
		}
		k.services[name] = s

		isDue := time.Since(s.triedAt) >= s.pause
		if s.holder != "" && !isDue {
			continue
		}
		if nodes := w.StandbyNodes(job, task); isDue || len(nodes) != s.suitable {
			s.suitable = len(nodes)
			k.try(ctx, job, s, nodes[:min(len(nodes), maxNodes)])
		}
		if s.failures >= alertAfter {
			out = append(out, alerts.Condition{Fact: alerts.UncopiedImage{Job: name, To: s.failedOn}})
		}
	}
	return out
}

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
	var peers []peer.ID
	for _, node := range nodes {
		if id, err := k.state.RPC.PeerID(node); err == nil {
			peers = append(peers, id)
		}
	}

	for _, image := range job.Spec.Images() {
		sources := k.images.Find(ctx, image, peers)
		peers = slices.DeleteFunc(peers, func(id peer.ID) bool {
			return !slices.ContainsFunc(sources, func(source images.Source) bool { return source.Node == id })
		})
	}
	if len(peers) == 0 {
		return ""
	}
	return k.state.RPC.NodeID(peers[0])
}

// askToFetch has a node fetch the job's images. It returns "" if the outcome is unknown.
func (k *Keeper) askToFetch(ctx context.Context, job *record.Job, node api.NodeID) rpc.StandbyOutcome {
	req := rpc.StandbyRequest{Job: job.Spec.Name, Hash: job.Hash}
	for _, name := range job.Spec.Images() {
		image, _ := k.engine.FindImage(ctx, name) // without a size, the other node still watches its disk
		req.Size += image.Size
	}

	resp, err := rpc.FetchStandby.Allow(fetchLimit).Call(ctx, k.state.RPC, node, req)
	if rpc.IsUnknown(err) {
		return rpc.StandbyDeclined
	}
	return resp.Outcome
}
