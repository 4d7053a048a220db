package core_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// mixedCore returns a node that knows of many jobs in random states, and of nodes that are alive,
// drain, have failed, have left, or were never seen.
func mixedCore(t *testing.T, seed uint64, jobs int) *core.Core {
	t.Helper()
	now, random := time.Now(), rand.New(rand.NewPCG(seed, 0))
	var others []members.Member
	started := []time.Duration{2 * time.Hour, 10 * time.Second}[seed%2] // ago
	c, table, _ := nodetest.NewCore(t, now.Add(-started), &others)
	member := func(id string, status members.Status, state string, ago time.Duration) {
		others = append(others, members.Member{ID: id, Boot: "b2", Status: status, Since: now.Add(-ago),
			Tags: map[string]string{"n": "node-" + id, "s": state, "r": "2", "synced": "yes"}})
	}
	member("b", members.Alive, world.StateReady, time.Hour)
	member("c", members.Alive, world.StateReady, time.Hour)
	member("d", members.Alive, world.StateDraining, time.Hour)
	member("e", members.Failed, world.StateReady, time.Hour)
	member("f", members.Failed, world.StateReady, 2*time.Second)
	member("g", members.Left, world.StateReady, time.Hour)
	owners := []string{"a", "b", "b", "c", "c", "d", "e", "f", "g", "h"}
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	take := func(r gossip.Record, err error) {
		if err != nil {
			t.Fatal(err)
		}
		at := now.Add(-time.Duration(random.IntN(int(started))) / time.Duration(1+random.IntN(1000)))
		c.Table.Apply(at, table.Load(at, r).Changed, nil)
	}
	for i := range jobs {
		j := nodetest.Job(fmt.Sprintf("job-%d", i), random.IntN(5))
		j.Stamp.Major, j.UpdatedAt = uint64(now.Add(-time.Hour).UnixMilli()), now.Add(-time.Hour).UTC()
		j.Spec.Env, j.Spec.Ports = map[string]string{"SEED": "1"}, []api.Port{{Target: 80, Published: 8080, Protocol: "tcp", Mode: "host"}}
		if oneIn(4) {
			j.Spec.Type = api.BatchJob
			if oneIn(2) {
				j.Spec.Restart.Policy, j.Awarder = "no", &record.Awarder{Node: api.NodeID(owners[random.IntN(len(owners))])}
			}
		}
		if oneIn(4) {
			j.Spec.Volumes = []api.Volume{{Type: "bind", Source: "/srv", Target: "/data"}}
		}
		if oneIn(5) {
			j.Spec.OnPartition = "freeze"
		}
		hashes := []string{"old", j.Hash, j.Hash}
		take((*record.Job).Record(j, now))
		if oneIn(2) {
			next := *j
			next.Previous, next.Stamp.Minor, next.Spec.Resources.CPUs = &j.Spec, 2, 2000
			next.Stopped, next.Hash = oneIn(5), next.Spec.TemplateHash(0)
			next.Removed = oneIn(5)
			if next.Removed {
				next.Stamp.Mid = record.RemovedMid
			}
			hashes = append(hashes, next.Hash, next.Hash)
			j = &next
			take((*record.Job).Record(j, now))
		}
		for slot := range 5 {
			k, owner := j.Slot(slot), owners[random.IntN(len(owners))]
			if oneIn(2) && len(j.Spec.Volumes) > 0 {
				take(gossip.Record{Key: k.PinKey().TableKey(), Value: fmt.Appendf(nil, `{"node":%q,"sources":["/srv"]}`, owner),
					Stamp: gossip.Stamp{Minor: 1, Writer: "b"}}, nil)
			}
			if oneIn(5) {
				continue
			}
			states := []api.TaskState{api.Accepted, api.Pulling, api.Starting, api.Running,
				api.Running, api.Running, api.Running, api.Stopping, api.Stopped, api.Failed, api.Complete}
			a := &record.Assignment{
				State: states[random.IntN(len(states))], Hash: hashes[random.IntN(len(hashes))],
				AuctionReason: "first placement", AuctionID: "sheet", Auctioneer: "b",
				AcceptedAt: now.Add(-time.Hour), Key: k,
				Stamp: gossip.Stamp{Major: 1 + random.Uint64N(3), Mid: owner, Minor: 1, Writer: "w"},
			}
			if oneIn(3) {
				a.Reason, a.FinishedAt = "exited with code 1", now.Add(-time.Minute)
			}
			take((*record.Assignment).Record(a, now))
		}
	}
	nodetest.Tick(c, now)
	for i := range jobs { // each job had an auction, to place or to move its tasks, and no node took any
		j := c.Table.Job(fmt.Sprintf("job-%d", i))
		of := action.Auction{Job: j.Spec.Name, Incarnation: j.Incarnation(), Move: oneIn(2)}
		var left bidding.Result
		for slot := range 5 {
			left.Unplaced = append(left.Unplaced, bidding.UnplacedSlot{Slot: slot, Why: "no node has room"})
		}
		c.Auctioneer.EndAuction(of, "sheet-2", left, now)
	}
	return c
}

func asJSON(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// Whoever has asked for a World sees the same in it however much the node goes on.
func TestAWorldStaysAsItIs(t *testing.T) {
	testkit.Long(t)
	for seed := range uint64(5) {
		c, now, states := mixedCore(t, seed, 60), time.Now(), map[string]int{}
		all := func(w *world.World) (shown []string) {
			for _, j := range w.AllJobs() {
				job := status.Job(w, j)
				states[string(job.Status.State)]++
				shown = append(shown, asJSON(t, job), asJSON(t, status.History(w, j)),
					asJSON(t, status.PendingOf(w, job.Name, j.Incarnation())), asJSON(t, w.NodesOfJob(job.Name)))
				for _, k := range status.SlotsToShow(w, j, true) {
					task := status.Task(w, j, k)
					states[string(task.State)]++
					if task.Stays != "" {
						states["stays"]++
					}
					if task.Auction == "sheet-2" {
						states["auctioned"]++
					}
					shown = append(shown, asJSON(t, task))
				}
			}
			slices.Sort(shown)
			return shown
		}
		w := c.World(now)
		before := all(w)
		for _, state := range []string{"running", "pending", "updating",
			"degraded", "stopped", "complete", "failed", "lost", "stays", "auctioned"} {
			if seed == 0 && states[state] == 0 {
				t.Errorf("no job or task of the test is %s: %v", state, states)
			}
		}
		for _, j := range c.World(now).AllJobs() {
			c.Auctioneer.EndAuction(action.Auction{Job: j.Spec.Name, Incarnation: j.Incarnation()}, "sheet-3",
				bidding.Result{Unplaced: []bidding.UnplacedSlot{{Slot: 0, Why: "no node answers"}}}, now)
			for i := range 5 {
				if a := c.Table.Slot(j.Slot(i)); a != nil {
					next := *a
					next.State, next.Stamp.Major = api.Failed, a.Stamp.Major+1
					r, err := next.Record(now)
					if err != nil {
						t.Fatal(err)
					}
					c.Table.Apply(now, []gossip.Record{r}, nil)
				}
			}
		}
		nodetest.Tick(c, now.Add(time.Minute))
		if after := all(w); !slices.Equal(before, after) {
			t.Errorf("seed %d: the World has changed with the node", seed)
		}
		if after := all(c.World(now)); slices.Equal(before, after) {
			t.Errorf("seed %d: the next World says the same, although much has changed", seed)
		}
	}
}
