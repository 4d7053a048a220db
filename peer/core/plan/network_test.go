package plan_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// TestGuests places the task app.0, which uses the network of web.0.
func TestGuests(t *testing.T) {
	type world struct {
		*planWorld
		app   *record.Job
		homes map[record.PinKey]*record.Pin
	}
	data := func(w world, j *record.Job, at api.NodeID) { // on one node
		j.Spec.Volumes = []api.Volume{{Type: "bind", Source: "/d", Target: "/d"}}
		w.homes[j.Slot(0).PinKey()] = &record.Pin{Node: at, NodeName: string(at),
			Sources: []string{"/d"}, Key: j.Slot(0).PinKey(), Stamp: gossip.Stamp{Major: 7}}
	}
	for _, tt := range []struct {
		what   string
		change func(world)
		plan   string // what the coordinators of both jobs do
		why    string // app.0 waits
	}{
		{"the other task runs", func(world) {}, "place app[0]: first placement", ""},
		{"the other task is starting", func(w world) {
			w.put(w.job, 0, 2, "b", api.Starting)
			w.changed[w.job.Slot(0)] = w.Now
		}, "", "waiting for the network of web.0"},
		{"the other job is stopped", func(w world) { w.job.Stopped = true }, "",
			"needs the network of task web.0, which is not scheduled to run"},
		{"there is no other job", func(w world) { w.app.Spec.NetworkMode = "job:vpn" }, "", "needs the network of job vpn, which does not exist"},
		{"both run on one node", func(w world) { w.put(w.app, 0, 1, "b", api.Running) }, "", ""},
		{"the other task has moved", func(w world) { w.put(w.app, 0, 1, "c", api.Running) },
			"move app[0]: b runs web.0, whose network this task shares", ""},
		{"the other task moves, and its earlier copy goes on", func(w world) {
			w.put(w.app, 0, 1, "c", api.Running)
			w.put(w.job, 0, 2, "b", api.Running).OldInstance = &record.OldInstance{Epoch: 1, Node: "c", StartedAt: w.Now}
		}, "", ""},
		{"it has data there", func(w world) { data(w, w.app, "b") }, "place app[0]: first placement", ""},
		{"it has data on another node", func(w world) { data(w, w.app, "c") },
			"move web[0]: app.0 shares this task's network, and c has the data (/d)",
			"c has the task's data (/d), but b runs web.0, whose network this task shares; " +
				"to start the task with the data on b, run: orch move app.0 b"},
		{"both have data, on two nodes", func(w world) { data(w, w.app, "c"); data(w, w.job, "b") }, "",
			"c has the task's data (/d), but b runs web.0, whose network this task shares; " +
				"to start the task with the data on b, run: orch move app.0 b"},
		{"it has more tasks than the other job", func(w world) {
			w.app.Spec.Replicas = 2
			w.put(w.app, 0, 1, "b", api.Running)
			w.put(w.app, 1, 1, "c", api.Running)
		}, "move app[1]: b runs web.0, whose network this task shares", ""},
	} {
		t.Run(tt.what, func(t *testing.T) {
			w := world{newPlanWorld(), nodetest.Job("app", 1), map[record.PinKey]*record.Pin{}}
			w.job.Spec.Replicas, w.app.Spec.NetworkMode = 1, "job:web"
			for _, id := range []api.NodeID{"a", "b", "c", "d"} {
				w.Nodes[id].Name, w.Nodes[id].ReadsFormat = string(id), api.FormatThree
			}
			clear(w.slots)
			w.put(w.job, 0, 1, "b", api.Running)
			w.Jobs = append(w.Jobs, w.app)
			w.PinRecord = func(k record.PinKey) *record.Pin { return w.homes[k] }
			w.Volumes = func(string) []*record.Volume { return nil }
			w.Job = func(name string) *record.Job { return map[string]*record.Job{"web": w.job, "app": w.app}[name] }
			w.Sidecars = func(name string) []*record.Job {
				if w.app.Spec.NetworkOf() == name {
					return []*record.Job{w.app}
				}
				return nil
			}
			tt.change(w)
			var plan []string
			for _, j := range []*record.Job{w.job, w.app} {
				w.Self = w.Coordinator(j)
				clear(w.Memory)
				plan = append(plan, slices.DeleteFunc(nodetest.Strings(w.plan()),
					func(s string) bool { return !strings.Contains(s, " "+j.Spec.Name+"[") })...)
			}
			if got := strings.Join(plan, "; "); got != tt.plan {
				t.Errorf("the plan is %q, want %q", got, tt.plan)
			}
			if got := status.WhyWaits(&w.planWorld.World, w.app, w.app.Slot(0)).String(); got != tt.why {
				t.Errorf("app.0 waits since %q, want %q", got, tt.why)
			}
		})
	}
}
