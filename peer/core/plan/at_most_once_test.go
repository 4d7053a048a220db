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

// planOnce returns a world whose job runs each of its three tasks at most once. The node that plans
// is the one that awards the tasks. The nodes joined in the order a, b, c, d, before the job was
// created.
func planOnce() *planWorld {
	w := newPlanWorld()
	for i, id := range []api.NodeID{"a", "b", "c", "d"} {
		w.Nodes[id].Joined = int64(i + 1)
	}
	w.job.UpdatedAt = w.Now.Add(-time.Hour)
	w.job.Spec.Type, w.job.Spec.Restart.Policy = api.BatchJob, "no"
	w.job.Awarder = &record.Awarder{Node: w.Self, Joined: w.Nodes[w.Self].Joined}
	return w
}

func TestPlanOnce(t *testing.T) {
	open := func(w *planWorld) { delete(w.slots, w.job.Slot(0)) }
	takenBy := func(w *planWorld, id api.NodeID) {
		w.job.Awarder = &record.Awarder{Node: id, Joined: w.Nodes[id].Joined}
	}
	gone := func(w *planWorld, id api.NodeID) {
		n := w.Nodes[id]
		n.Alive, n.Left, n.Member = false, true, false
	}
	// heir removes node a, which awarded the tasks. Of those left, node b, which plans, joined
	// first.
	heir := func(w *planWorld) {
		open(w)
		w.Self = "b"
		takenBy(w, "a")
		gone(w, "a")
	}
	tests := []struct {
		name   string
		change func(*planWorld)
		want   []string
	}{
		{"all tasks run", func(*planWorld) {}, nil},
		{"first placement", open, []string{"place web[0]: first placement"}},
		{"the task failed", func(w *planWorld) { w.put(w.job, 0, 1, w.owner[0], api.Failed) }, nil},
		{"the task was stopped by force", func(w *planWorld) { w.put(w.job, 0, 1, w.owner[0], api.Stopped) }, nil},
		{"its node died", func(w *planWorld) { w.die(0) }, nil},
		{"its node was removed", func(w *planWorld) { gone(w, w.owner[0]) }, nil},
		{"its node drains", func(w *planWorld) { w.node(0, func(n *world.Node) { n.State = world.StateDraining }) }, nil},
		{"awarded, and not answered yet", func(w *planWorld) { w.put(w.job, 0, 1, w.owner[0], "awarded") }, nil},
		{"awarded, and its node died", func(w *planWorld) { w.put(w.job, 0, 1, w.owner[0], "awarded"); w.die(0) }, nil},
		{"its award was declined", func(w *planWorld) {
			a := w.put(w.job, 0, 1, w.owner[0], api.Stopped)
			a.Declined, a.Reason = true, "no room"
		}, []string{"place web[0]: the last assignment was declined: no room"}},

		{"another node awards the tasks", func(w *planWorld) { open(w); takenBy(w, w.owner[0]) }, nil},
		{"the node that awards the tasks is away", func(w *planWorld) { open(w); takenBy(w, w.owner[0]); w.die(0) }, nil},
		{"the node that awards the tasks was removed", heir, []string{"take over web"}},
		{"the node that awards the tasks was removed, and has joined again", func(w *planWorld) {
			heir(w)
			w.Nodes["a"] = &world.Node{ID: "a", Alive: true, State: world.StateReady, Member: true, Joined: 9}
		}, []string{"take over web"}},
		{"the node that awards the tasks was removed, and another one joined before this one", func(w *planWorld) { heir(w); w.Self = "c" }, nil},
		{"the node that awards the tasks was removed, and a node that may know of more awards is away", func(w *planWorld) {
			heir(w)
			w.Nodes["d"] = &world.Node{ID: "d", Member: true, Joined: 4}
		}, nil},
		{"the node that awards the tasks was removed, and no slot is to be placed", func(w *planWorld) {
			heir(w)
			w.put(w.job, 0, 1, "c", api.Failed)
		}, nil},
		{"the member record of the node that awards the tasks has not arrived yet", func(w *planWorld) {
			heir(w)
			delete(w.Nodes, "a")
			w.job.UpdatedAt = w.Now.Add(-time.Minute)
		}, nil},

		{"a job that the first release stored", func(w *planWorld) {
			w.job.Awarder, w.Self = nil, "a"
			w.put(w.job, 0, 1, "b", api.Failed)
		}, []string{"take over web"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := planOnce()
			test.change(w)
			w.plan()
			for _, m := range w.Memory {
				if m.Vacancy != nil {
					m.Vacancy.RetryAt = time.Time{}
				}
			}
			if got := nodetest.Strings(w.plan()); !slices.Equal(got, test.want) {
				t.Errorf("\n got %q\nwant %q", got, test.want)
			}
		})
	}
}
