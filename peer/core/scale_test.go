package core_test

import (
	"crypto/ed25519"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// fleet is a large cluster as one of its nodes sees it, in virtual time.
type fleet struct {
	*core.Core
	table *gossip.Table
	nodes []members.Member // the first one is the node itself
	now   time.Time
	rng   *rand.Rand
}

// newFleet returns a cluster in which each job has a task that runs, but for the last ones: these want
// more memory than any node has free.
func newFleet(t testing.TB, nodes, jobs, waiting int) *fleet {
	t.Helper()
	f := &fleet{now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), rng: rand.New(rand.NewPCG(1, 1))}
	ids := make([]api.NodeID, nodes)
	for i := range ids {
		ids[i] = idOf(t, i)
	}
	f.Core, f.table, _ = coreOf(t, ids[0], f.now, &f.nodes)
	for _, id := range ids {
		tags := maps.Clone(f.Tags())
		tags["synced"], tags["f"], tags["s"] = "yes", "1000/1000", world.StateReady
		f.nodes = append(f.nodes,
			members.Member{ID: string(id), Boot: "b1", Status: members.Alive, Started: f.now.UnixMilli(), Since: f.now, Tags: tags})
	}
	f.now = f.now.Add(time.Hour)
	f.Wake(f.now)
	var held []action.Container
	for i := range jobs {
		spec := api.NewJob()
		if spec.Name, spec.Driver = fmt.Sprintf("job-%d", i), "fake"; i >= jobs-waiting {
			spec.Resources.Memory = 9 << 30
		}
		create(t, f.Core, f.table, spec, f.now)
		if i >= jobs-waiting {
			continue
		}
		j, owner := f.Job(spec.Name), ids[i%nodes]
		a := record.Assignment{
			State: api.Running, Hash: j.Hash, ContainerID: spec.Name, AcceptedAt: f.now, StartedAt: f.now,
			Key: j.Slot(0), Stamp: gossip.Stamp{Major: 1, Mid: string(owner), Minor: 3, Writer: string(owner) + ".b1"},
		}
		learn(t, f.Core, f.table, &a, f.now)
		if owner == ids[0] {
			held = append(held, action.Container{Driver: "fake", Container: runtime.Container{
				ID: spec.Name, State: runtime.Running, StartedAt: f.now,
				Labels: runtime.Labels{Job: spec.Name, Incarnation: j.Incarnation(), Epoch: 1,
					Node: owner, Boot: "b1", TemplateHash: j.Hash, Resources: spec.Resources},
			}})
		}
	}
	f.SetContainers(held, nil, f.now)
	return f
}

// idOf returns the id of a node. Numbers stand for keys.
func idOf(t testing.TB, i int) api.NodeID {
	t.Helper()
	seed := make([]byte, ed25519.SeedSize)
	seed[0], seed[1] = byte(i), byte(i>>8)
	key, err := crypto.UnmarshalEd25519PublicKey(ed25519.NewKeyFromSeed(seed).Public().(ed25519.PublicKey))
	if err != nil {
		t.Fatal(err)
	}
	id, err := peer.IDFromPublicKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return api.NodeID(id.String())
}

// look lets a second pass. It returns how many auctions the node holds then; none finds a taker.
func (f *fleet) look() (auctions int) {
	f.now = f.now.Add(time.Second)
	for _, a := range turn(f.Core, f.now) {
		auction, ok := a.(action.Auction)
		if !ok {
			continue
		}
		lot, ok := f.BeginAuction(auction, f.now)
		if !ok {
			continue
		}
		auctions++
		left := bidding.UnplacedSlot{Slot: auction.Slots[0], Why: "no room"}
		for _, n := range f.nodes {
			left.Refusals = append(left.Refusals,
				bidding.NodeRefusal{Node: api.NodeID(n.ID), Refusal: api.Refusal{Code: bidding.CodeNoRoom, Retry: bidding.RetryCapacity}})
		}
		f.EndAuction(auction, lot.ID, bidding.Result{Unplaced: []bidding.UnplacedSlot{left}}, f.now)
	}
	f.Outbox()
	return auctions
}

// churn has a task end on some nodes, and another start on others.
func (f *fleet) churn(nodes int) {
	for range nodes {
		n := &f.nodes[1+f.rng.IntN(len(f.nodes)-1)]
		n.Tags = maps.Clone(n.Tags)
		n.Tags["f"] = fmt.Sprintf("%d/%d", 500+f.rng.IntN(1000), 500+f.rng.IntN(1000))
	}
}

// BenchmarkLook5000 reports which part of a core a node takes to look, once a second, at 200 nodes and 5,000 jobs. In
// the second case, 1,000 of them fit nowhere while the tasks of others come and go.
func BenchmarkLook5000(b *testing.B) {
	for name, waiting := range map[string]int{"idle": 0, "waiting": 1000} {
		b.Run(name, func(b *testing.B) {
			f := newFleet(b, 200, 5000, waiting)
			before := testkit.CPUTime(b)
			for b.Loop() {
				f.churn(min(waiting, 5))
				f.look()
			}
			b.ReportMetric(100*(testkit.CPUTime(b)-before).Seconds()/float64(b.N), "%core")
		})
	}
}
