package world_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// TestMovedToCopyWaitsForNobody has a person move a task to a copy a moment after its node has gone. Only in a larger cluster does it
// help to wait for that node, since it may be cut off, and then stops the task by itself.
func TestMovedToCopyWaitsForNobody(t *testing.T) {
	for _, tt := range []struct {
		name    string
		moved   bool
		without []string
		want    world.Condition
	}{
		{"two members", true, []string{"n3", "n4"}, world.Unserved},
		{"three members", true, []string{"n4"}, world.Undecided},
		{"nobody has moved it", false, []string{"n3", "n4"}, world.Undecided},
	} {
		c := nodetest.NewPrimary(t, 1, func(j *api.Job) { j.FailoverAfter = api.Duration(2 * time.Minute) })
		w, j := c.World(c.Now), c.Table.Job("db")
		*w.Nodes[nodetest.ID("n1")] = world.Node{Member: true, AbsentSince: c.Now}
		for _, name := range tt.without {
			delete(w.Nodes, nodetest.ID(name))
		}
		if tt.moved {
			w.Volumes = func(string) []*record.Volume {
				return []*record.Volume{{Failover: &record.Failover{Node: nodetest.ID("n1")}}}
			}
		}
		if got := w.Condition(j, j.Slot(0)); got != tt.want {
			t.Errorf("%s: got condition %d, want %d", tt.name, got, tt.want)
		}
	}
}

// A task's record arrives a second after its node was declared dead.
func TestLateDuplicateWaitsForItsOriginal(t *testing.T) {
	for _, tt := range []struct {
		name          string
		kind          reason.Kind
		alive, silent bool // the node of the original
		after         time.Duration
		want          world.Condition
	}{
		{"a spare for a live node", reason.KindSpare, true, false, 0, world.Undecided},
		{"a spare for a silent node", reason.KindSpare, true, true, 0, world.Unserved},
		{"a spare that nobody reclaims", reason.KindSpare, true, false, 10 * time.Second, world.Unserved},
		{"a repair for a live node", reason.KindOwnerFailed("first"), true, false, 0, world.Undecided},
		{"a repair for a silent node", reason.KindOwnerFailed("first"), true, true, 0, world.Unserved},
		{"a repair for a dead node", reason.KindOwnerFailed("first"), false, false, 0, world.Unserved},
		{"no duplicate", "", true, false, 0, world.Unserved},
	} {
		node := nodetest.New(t)
		job := node.Table.Job("web")
		owner := nodetest.ID("n2")
		stamp := gossip.Stamp{Major: 2, Mid: string(owner), Writer: string(owner) + ".b1"}
		task := record.Assignment{Key: job.Slot(0), State: api.Running, AuctionKind: tt.kind, Stamp: stamp}
		nodetest.Learn(t, node.Core, node.Replica, &task, node.Now)

		first := &world.Node{ID: nodetest.ID("n1"), Member: true, Alive: tt.alive}
		first.Name = "first"
		if tt.silent {
			first.SilentSince = node.Now
		}
		w := node.World(node.Now.Add(tt.after))
		w.Nodes[first.ID] = first
		w.Nodes[owner] = &world.Node{ID: owner, Member: true, AbsentSince: node.Now.Add(-time.Second)}

		if got := w.Condition(job, task.Key); got != tt.want {
			t.Errorf("%s: got condition %d, want %d", tt.name, got, tt.want)
		}
	}
}
