package rebalance_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/rebalance"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// runMovers runs each node's mover for an hour, and returns the moves, which succeed at once. Each may be nil.
func (c cluster) runMovers(each func(cluster, time.Duration)) (moves []string) {
	const tick = 5 * time.Second
	movers := make([]rebalance.Mover, len(c.Nodes))
	for at := time.Duration(0); at < time.Hour; at += tick {
		c.Now = c.Now.Add(tick)
		if each != nil {
			each(c, at)
		}
		for id, node := range c.Nodes {
			node.Free = node.Capacity.Sub(c.Index.Reserved[id].Resources)
		}

		for i := range movers {
			c.Self = nodeID(i)
			queue := capacity.Queueing(c.World).Queue([]string{"big", "huge"})
			for _, move := range movers[i].Step(c.World, queue.Waiters) {
				moves = append(moves, fmt.Sprintf("%s %s>%s at %s", move.Key.Job, move.From, move.To, at))
				c.assign(move.Key, move.Epoch+1, move.To)
			}
		}
	}
	return moves
}

// wait adds a job whose one task has no node.
func (c cluster) wait(name string, cpus api.CPUs, priority int) {
	job := c.run(name, func(j *api.Job) { j.Replicas, j.Resources.CPUs, j.Priority = 1, cpus, priority })
	c.Memory[job.Slot(0)] = &world.SlotMemory{Vacancy: &world.Vacancy{}}
}

func TestMover(t *testing.T) {
	stacked := func(c cluster) { c.run("web", nil, 0, 0, 1) }
	blocked := func(priority int) func(cluster) {
		return func(c cluster) {
			c.run("web", nil, 0, 1)
			c.run("db", nil, 2)
			c.wait("big", 4000, priority)
		}
	}

	for name, tt := range map[string]struct {
		set  func(cluster)
		each func(cluster, time.Duration)
		want []string
	}{
		"a quiet hour":     {set: func(c cluster) { c.run("web", nil, 0, 0, 0, 1, 2); c.run("api", nil, 0, 1) }},
		"an unused node":   {set: stacked, want: []string{"web n0>n2 at 1m0s"}},
		"two unused nodes": {set: func(c cluster) { c.run("web", nil, 0, 0, 0) }, want: []string{"web n0>n1 at 1m0s", "web n0>n2 at 1m5s"}},
		"an unused zone": {want: []string{"web n0>n2 at 1m0s"}, set: func(c cluster) {
			c.run("web", nil, 0, 1)
			c.Nodes["n0"].Zone, c.Nodes["n1"].Zone, c.Nodes["n2"].Zone = "a", "a", "b"
		}},
		"opted out": {set: func(c cluster) { c.run("web", func(j *api.Job) { j.FailoverAfter = api.Duration(time.Second) }, 0, 0) }},
		"packed":    {set: func(c cluster) { c.run("web", func(j *api.Job) { j.Pack = true }, 0, 0) }},
		"with data, as after orch move": {set: func(c cluster) {
			c.run("web", func(j *api.Job) { j.Volumes = []api.Volume{{Type: "bind", Source: "/srv", Target: "/data"}} }, 0, 0)
		}},
		"the memory is in use": {set: func(c cluster) { stacked(c); c.Nodes["n2"].Record.OtherMemory = 4 << 30 }},
		"a flapping node": {set: stacked, each: func(c cluster, at time.Duration) {
			c.Nodes["n2"].Alive = at%time.Minute < 30*time.Second
		}},
		"a second outage": {set: stacked, want: []string{"web n0>n2 at 4m5s"}, each: func(c cluster, at time.Duration) {
			c.Nodes["n2"].Alive = at%time.Minute < 30*time.Second || at > 2*time.Minute
		}},
		"three failed moves": {want: []string{"web n0>n2 at 8m5s"}, set: func(c cluster) {
			stacked(c)
			c.AssignmentOf(c.Job("web").Slot(0)).FailedMoves = record.FailedMoves{Count: 3, Last: c.Now.Add(10 * time.Second), Node: "n2"}
		}},

		"room":                     {set: blocked(0), want: []string{"web n0>n2 at 0s"}},
		"room behind a large task": {set: func(c cluster) { blocked(0)(c); c.wait("huge", 9000, 1) }, want: []string{"web n0>n2 at 0s"}},
		"a lower priority":         {set: blocked(-1)},
		"another release":          {set: func(c cluster) { blocked(0)(c); c.Nodes["n1"].Version = "0.9.0" }, want: []string{"web n0>n2 at 0s"}},
		"room would stack":         {set: func(c cluster) { c.run("web", nil, 0, 1, 2); c.wait("big", 4000, 0) }},
		"a full disk":              {set: func(c cluster) { stacked(c); c.Nodes["n2"].DiskShortage = world.NoBytes }},
		"a silent majority": {set: func(c cluster) {
			stacked(c)
			c.Nodes["n0"].SilentSince, c.Nodes["n1"].SilentSince = c.Now, c.Now
		}},
		"only single tasks with domains": {set: func(c cluster) {
			for i := range 3 {
				c.run(fmt.Sprint("site", i), func(j *api.Job) { j.Domains = []api.Domain{{Name: j.Name + ".lan", Port: 80}} }, i)
			}
			c.wait("big", 4000, 0)
		}},
		"only single tasks": {set: func(c cluster) {
			for i := range 3 {
				c.run(fmt.Sprint("job", i), nil, i)
			}
			c.wait("big", 4000, 0)
		}},
	} {
		c := newCluster(t, 3)
		c.Memory = map[record.SlotKey]*world.SlotMemory{}
		tt.set(c)
		if got := c.runMovers(tt.each); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

// A node can get the record of a move before it has made the plan, when the table shows the capacity as free already.
func TestMoverLearnsFromTheRecordOfAMove(t *testing.T) {
	held := world.Room{Node: "n0", Tasks: "web.0", Held: true}
	paused := world.Room{Node: "n0", Tasks: "web.0", PausedUntil: nodetest.Now.Add(rebalance.Delay).UTC()}
	for name, tt := range map[string]struct {
		change func(cluster, *record.Assignment)
		want   world.Room
	}{
		"under way":              {func(cluster, *record.Assignment) {}, held},
		"the old instance stops": {func(_ cluster, a *record.Assignment) { a.ReplacedHash = "" }, held},
		"for another task":       {change: func(c cluster, a *record.Assignment) { a.Move.For = c.Job("db").Slot(0).TableKey() }},
		"long ago": {change: func(c cluster, a *record.Assignment) {
			a.ReplacedHash = ""
			a.AcceptedAt = c.Now.Add(-time.Hour)
		}},
		"failed and undone": {want: paused, change: func(c cluster, a *record.Assignment) {
			a.FailedMoves = record.FailedMoves{Count: 1, Last: c.Now, Node: "n2", Move: a.Move}
			a.Move = bidding.MovePurpose{}
			a.ReplacedHash = ""
			a.Stamp.Mid = "n0"
		}},
	} {
		c := newCluster(t, 3)
		c.Memory = map[record.SlotKey]*world.SlotMemory{}
		c.run("web", nil, 0, 1)
		c.run("db", nil, 2)
		c.wait("big", 4000, 0)

		moved := c.moveFor("big")
		tt.change(c, moved)
		c.Index.Apply(nodetest.Encode(t, (*record.Assignment).Record, moved), c.Now)

		var mover rebalance.Mover
		mover.Step(c.World, capacity.Queueing(c.World).Queue([]string{"big"}).Waiters)
		if _, got := mover.Room(); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

// moveFor returns the record with which web.0 begins to move from n0 to n2 for a waiting job.
func (c cluster) moveFor(waiting string) *record.Assignment {
	moved := taskOf(c.Job("web"), 0, "n2")
	moved.Stamp.Major++
	moved.AuctionKind = reason.KindRebalanced
	moved.ReplacedHash = moved.Hash
	moved.AcceptedAt = c.Now
	moved.Move = bidding.MovePurpose{From: "n0", For: c.Job(waiting).Slot(0).TableKey()}
	return moved
}

func TestRecordOfAMoveOverridesTheOwnPlan(t *testing.T) {
	c := newCluster(t, 3)
	c.Memory = map[record.SlotKey]*world.SlotMemory{}
	c.run("web", nil, 0, 1)
	c.run("db", nil, 2)

	var mover rebalance.Mover
	wantRoomFor := func(want string) {
		t.Helper()
		mover.Step(c.World, capacity.Queueing(c.World).Queue([]string{"x", "y"}).Waiters)
		if got, room := mover.Room(); got.Job != want || !room.IsHeldOn("n0") {
			t.Errorf("got the room %+v for %s, want n0 to be held for %s", room, got, want)
		}
	}
	c.wait("x", 4000, 0)
	wantRoomFor("x")

	c.wait("y", 4000, 0)
	c.Index.Apply(nodetest.Encode(t, (*record.Assignment).Record, c.moveFor("y")), c.Now)
	wantRoomFor("y")
}

func TestMovesUseTheWeights(t *testing.T) {
	stacked := func(c cluster) { c.run("web", nil, 0, 0) }
	twoJobs := func(c cluster) {
		for _, name := range []string{"a", "b"} {
			c.run(name, func(j *api.Job) { j.Resources = api.Resources{CPUs: 1000, Memory: 1 << 30} }, 0)
		}
	}
	oneRack := func(c cluster) {
		c.Nodes["n0"].Record.Labels["rack"] = "a"
		c.Nodes["n1"].Record.Labels["rack"] = "b"
		c.run("web", func(j *api.Job) { j.SpreadOver = "rack" }, 0, 0)
	}
	allZero := bidding.Weights{}
	for _, term := range bidding.DefaultTerms() {
		allZero[term.Name] = 0
	}

	for name, tt := range map[string]struct {
		set                func(cluster)
		weights            bidding.Weights
		planned, automatic int
	}{
		"replicas are taken apart":   {stacked, nil, 1, 1},
		"unless siblings is 0":       {stacked, bidding.Weights{"siblings": 0}, 0, 0},
		"a high weight of fit moves": {twoJobs, bidding.Weights{"fit": 20}, 1, 0},
		"no weight of fit does not":  {twoJobs, bidding.Weights{"fit": 0}, 0, 0},
		"a score of 0 is no refusal": {oneRack, allZero, 1, 0},
	} {
		c := newCluster(t, 2)
		c.Memory = map[record.SlotKey]*world.SlotMemory{}
		c.Weights = tt.weights
		tt.set(c)

		planned, _ := c.plan(0)
		if automatic := c.runMovers(nil); len(planned) != tt.planned || len(automatic) != tt.automatic {
			t.Errorf("%s: got the plan %q and the automatic moves %q, want %d and %d", name, planned, automatic, tt.planned, tt.automatic)
		}
	}
}
