package plan_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A global job wants a task on each node that may run it.
func TestGlobalJobWants(t *testing.T) {
	const id = api.NodeID("12D3KooW8Qm3vT4kabc")
	dies := func(n *world.Node) { n.Alive, n.State, n.AbsentSince = false, "", nodetest.Now.Add(-time.Minute) }
	cordon := func(n *world.Node) { n.Record = &record.Member{Cordoned: true} }
	for _, tt := range []struct {
		name   string
		node   func(*world.Node)
		record api.TaskState // of the node's task; "" if it has none
		want   bool
	}{
		{"a new node", func(*world.Node) {}, "", true},
		{"it runs there", func(*world.Node) {}, api.Running, true},
		{"the node is dead", dies, api.Running, false},
		{"the node may come back", func(n *world.Node) { dies(n); n.UnknownUntil = nodetest.Now.Add(time.Second) }, api.Running, true},
		{"the node drains", func(n *world.Node) { n.State = world.StateDraining }, api.Running, false},
		{"the node leaves", func(n *world.Node) { n.State = world.StateLeaving }, api.Running, false},
		{"the node was drained, and is back", func(*world.Node) {}, api.Stopped, true},
		{"a cordoned node has a task", cordon, api.Running, true},
		{"a cordoned node has none", cordon, "", false},
		{"a task failed on a cordoned node", cordon, api.Failed, true},
		{"the node does not have the driver", func(n *world.Node) { n.Drivers = nil }, "", false},
		{"the node cannot use the driver any more", func(n *world.Node) { n.Drivers = nil }, api.Running, true},
		{"the node does not meet a constraint", func(n *world.Node) {
			n.Record = &record.Member{Labels: map[string]string{"zone": "us"}}
		}, api.Running, false},
		{"the node does not read the job", func(n *world.Node) { n.ReadsFormat = record.Format }, "", false},
		{"the node is starting", func(n *world.Node) { n.State = world.StateStarting }, "", false},
	} {
		w := newPlanWorld()
		w.job.Spec.Type, w.job.Spec.Replicas, w.job.Format = api.GlobalJob, 1, record.Format+1
		w.job.Spec.Constraints = []string{"node.labels.zone!=us"}
		n := &world.Node{ID: id, Alive: true, State: world.StateReady,
			Member: true, ReadsFormat: record.Format + 1, Drivers: []string{"process"}}
		tt.node(n)
		w.Nodes[id] = n
		if tt.record != "" {
			w.put(w.job, api.NodeIndex(id), 1, id, tt.record)
		}
		var want []int
		if tt.want {
			want = []int{api.NodeIndex(id)} // the other nodes have no valid ids
		}
		if got := slices.Collect(w.DesiredSlots(w.job)); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", tt.name, got, want)
		}
		if w.WantsSlot(w.job, 0) {
			t.Errorf("%s: the job wants a numbered slot", tt.name)
		}
	}
}
