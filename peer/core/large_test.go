package core_test

import (
	"fmt"
	"math/rand/v2"
	goruntime "runtime"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// BenchmarkThousandNodes runs one real core among 1,000 nodes with 10,000 services. The other nodes
// exist only as records and gossip. It reports the mean CPU time of an idle tick (idle-ms), of the
// first tick after 100 nodes have died (first-ms), and of the ticks of the next 15 s (later-ms), in
// which nobody replaces the tasks.
func BenchmarkThousandNodes(b *testing.B) {
	const nodes, services, deaths = 1000, 10000, 100
	m := newModelledCluster(b, nodes, services)

	var idle, first, later time.Duration
	round := 0
	for b.Loop() {
		m.meanTick(35) // until no node is new
		idle += m.meanTick(60)

		// Other nodes die in each round, so that nothing is cached from the last one.
		victims := m.ids[1+round%9*deaths:][:deaths]
		m.setStatus(victims, members.Failed)
		first += m.meanTick(1)
		later += m.meanTick(15)

		m.setStatus(victims, members.Alive)
		round++
	}

	for unit, sum := range map[string]time.Duration{"idle-ms": idle, "first-ms": first, "later-ms": later} {
		b.ReportMetric(1000*sum.Seconds()/float64(round), unit)
	}
}

// All releases seat a task on the free node with the highest hash, which is also its coordinator.
func TestSeatsOfALargeRepair(t *testing.T) {
	const seats, lost = 256, 300
	m := newModelledCluster(t, 21, 2*lost)
	m.meanTick(5)
	m.setStatus(m.ids[1:11], members.Failed)
	m.meanTick(1)

	w, waiters := m.World(m.Now), m.Auctioneer.Waiters()
	if len(waiters) != lost {
		t.Fatalf("got %d waiting tasks, want %d", len(waiters), lost)
	}
	for i, waiter := range waiters {
		want := capacity.Seat{Unknown: true}
		if i < seats {
			want = capacity.Seat{Node: w.Coordinator(waiter.Job), Fits: true, Ready: true, Held: waiter.Job.Spec.Resources}
		}
		if waiter.Seat != want {
			t.Fatalf("task %d: got the seat %+v, want %+v", i, waiter.Seat, want)
		}
	}
}

// modelledGossip answers in constant time, as real gossip does. [nodetest.Cluster] searches a list.
type modelledGossip struct {
	nodetest.Cluster
	byID map[string]members.Member
}

func (g modelledGossip) Newest() map[string]members.Member   { return g.byID }
func (modelledGossip) Dead(string) (bool, string, time.Time) { return false, "", time.Time{} }
func (modelledGossip) RouteTo(string) members.Route          { return members.Route{} }
func (modelledGossip) Synced(api.NodeID) bool                { return true }
func (modelledGossip) SyncedAt(api.NodeID) time.Time         { return nodetest.Always }

// A modelledCluster is one real node, and the gossip about all nodes.
type modelledCluster struct {
	nodetest.Node
	ids    []api.NodeID // the real node comes first
	gossip modelledGossip
}

// newModelledCluster returns a cluster in which each service has one running task on a modelled node.
func newModelledCluster(t testing.TB, nodes, services int) *modelledCluster {
	m := &modelledCluster{T: t, Now: nodetest.Now, Replica: gossip.NewTable(record.Rules())}
	m.gossip.Cluster = nodetest.Cluster{Replica: m.Replica, Others: new([]members.Member)}
	m.gossip.byID = map[string]members.Member{}
	for i := range nodes {
		m.ids = append(m.ids, nodetest.NumberedID(t, i))
	}

	m.Core = core.New(core.Config{
		ID: m.ids[0], Boot: "b1", Name: "a", OS: "linux", Arch: "amd64", Fresh: true, Started: m.Now,
		Capacity: api.Resources{CPUs: 64 * api.Core, Memory: 256 << 30}, Drivers: []string{"fake"}, MaxStarts: 8,
		Cluster: m.gossip, Log: testkit.Quiet(),
		Random: rand.New(rand.NewPCG(1, 1)).Float64, NewID: func() string { return "x" },
	})
	m.Machine.SetContainers(nil, nil, m.Now)
	nodetest.Tick(m.Core, m.Now)

	others := m.ids[1:]
	for i := range services {
		job := nodetest.Job(fmt.Sprint("job-", i), 1)
		job.Spec.Driver = "fake"
		nodetest.Create(t, m.Core, m.Replica, job.Spec, m.Now)
		job = m.Table.Job(job.Spec.Name)

		owner := string(others[i%len(others)])
		task := &record.Assignment{
			Key: job.Slot(0), Stamp: gossip.Stamp{Major: 1, Mid: owner, Minor: 3, Writer: owner + ".b1"},
			State: api.Running, Hash: job.Hash, ContainerID: job.Spec.Name, AcceptedAt: m.Now, StartedAt: m.Now,
		}
		nodetest.Learn(t, m.Core, m.Replica, task, m.Now)
	}

	for i, id := range others {
		stamp := gossip.Stamp{Major: uint64(m.Now.UnixMilli()), Minor: 1, Writer: string(id) + ".b1"}
		nodetest.Learn(t, m.Core, m.Replica, &record.Member{ID: id, Name: fmt.Sprint("n", i), Stamp: stamp}, m.Now)
	}
	m.setStatus(m.ids, members.Alive)
	return m
}

// setStatus makes gossip report the nodes with the given status from now on.
func (m *modelledCluster) setStatus(ids []api.NodeID, status members.Status) {
	tags := m.Publisher.Tags()
	for _, id := range ids {
		m.gossip.byID[string(id)] = members.Member{
			ID: string(id), Boot: "b1", Started: nodetest.Now.UnixMilli(), Status: status, Since: m.Now, Tags: tags, Revision: 1,
		}
	}
}

// meanTick runs one tick per virtual second, and returns their mean CPU time.
func (m *modelledCluster) meanTick(ticks int) time.Duration {
	goruntime.GC() // the garbage of earlier work must not count

	before := testkit.CPUTime(m.T)
	for range ticks {
		m.Now = m.Now.Add(time.Second)
		nodetest.Tick(m.Core, m.Now)
	}
	return (testkit.CPUTime(m.T) - before) / time.Duration(ticks)
}
