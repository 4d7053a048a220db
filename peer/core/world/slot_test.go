package world_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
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
		c := nodetest.NewPrimary(t, 1, "3", func(j *api.Job) { j.FailoverAfter = api.Duration(2 * time.Minute) })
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
