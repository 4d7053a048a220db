package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/runtime"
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
		w.homes[j.Slot(0).Pin()] = &record.Pin{Node: at, NodeName: string(at), Sources: []string{"/d"}, Key: j.Slot(0).Pin(), Stamp: gossip.Stamp{Major: 7}}
	}
	for _, tt := range []struct {
		what   string
		change func(world)
		plan   string // what the coordinators of both jobs do
		why    string // app.0 waits
	}{
		{"the other task runs", func(world) {}, "place app[0]: first placement", ""},
		{"the other task is starting", func(w world) { w.put(w.job, 0, 2, "b", api.Starting); w.changed[w.job.Slot(0)] = w.Now }, "", "waits for the network of web.0"},
		{"the other job is stopped", func(w world) { w.job.Stopped = true }, "", "web.0, whose network it uses, is not to run"},
		{"there is no other job", func(w world) { w.app.Spec.NetworkMode = "job:vpn" }, "", "there is no job vpn, whose network it uses"},
		{"both run on one node", func(w world) { w.put(w.app, 0, 1, "b", api.Running) }, "", ""},
		{"the other task has moved", func(w world) { w.put(w.app, 0, 1, "c", api.Running) }, "move app[0]: b runs web.0, whose network it uses", ""},
		{"the other task moves, and its earlier copy goes on", func(w world) {
			w.put(w.app, 0, 1, "c", api.Running)
			w.put(w.job, 0, 2, "b", api.Running).Earlier = &record.Earlier{Epoch: 1, Node: "c", StartedAt: w.Now}
		}, "", ""},
		{"it has data there", func(w world) { data(w, w.app, "b") }, "place app[0]: first placement", ""},
		{"it has data on another node", func(w world) { data(w, w.app, "c") }, "move web[0]: app.0 uses its network, and c has the data (/d)",
			"c has its data (/d), but b runs web.0, whose network it uses: orch move app.0 b starts it there, with what that has"},
		{"both have data, on two nodes", func(w world) { data(w, w.app, "c"); data(w, w.job, "b") }, "",
			"c has its data (/d), but b runs web.0, whose network it uses: orch move app.0 b starts it there, with what that has"},
		{"it has more tasks than the other job", func(w world) {
			w.app.Spec.Replicas = 2
			w.put(w.app, 0, 1, "b", api.Running)
			w.put(w.app, 1, 1, "c", api.Running)
		}, "move app[1]: b runs web.0, whose network it uses", ""},
	} {
		t.Run(tt.what, func(t *testing.T) {
			w := world{newPlanWorld(), planJob("app", 1), map[record.PinKey]*record.Pin{}}
			w.job.Spec.Replicas, w.app.Spec.NetworkMode = 1, "job:web"
			for _, id := range []api.NodeID{"a", "b", "c", "d"} {
				w.Nodes[id].Name, w.Nodes[id].Reads = string(id), api.FormatThree
			}
			clear(w.slots)
			w.put(w.job, 0, 1, "b", api.Running)
			w.Jobs = append(w.Jobs, w.app)
			w.Pins = func(k record.PinKey) *record.Pin { return w.homes[k] }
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
				plan = append(plan, slices.DeleteFunc(words(w.plan()), func(s string) bool { return !strings.Contains(s, " "+j.Spec.Name+"[") })...)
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

// TestReconcileGuest has web.0 use the network of vpn.0.
func TestReconcileGuest(t *testing.T) {
	vpn := planJob("vpn", 1)
	lender := func(w *localWorld, id string, state runtime.State, network string) {
		h := action.Container{Driver: "process", Container: runtime.Container{ID: id, State: state, PID: 7, StartedAt: w.Now, Network: network, Labels: runtime.Labels{Job: "vpn", Life: 7, Epoch: 1, TemplateHash: vpn.Hash}}}
		w.Containers = append(w.Containers, h)
		w.Slots[vpn.Slot(0)] = &record.Assignment{State: api.Running, Hash: vpn.Hash, ContainerID: id, PID: 7, StartedAt: w.Now, Key: vpn.Slot(0), Stamp: gossip.Stamp{Major: 1, Mid: string(me), Minor: 1}}
		w.Busy[vpn.Slot(0)] = true // it is not what this test is about
	}
	guest := func(then func(*localWorld)) func(*localWorld) {
		return func(w *localWorld) {
			w.Jobs["vpn"], w.job.Spec.NetworkMode = vpn, "job:vpn"
			then(w)
		}
	}
	runs := func(w *localWorld, network string) *action.Container {
		w.running(2, "c2")
		h := w.held("c2", 2, runtime.Running)
		h.Network = network
		return h
	}
	again := "stop web.0@2: vpn.0, whose network it uses, has started again [c2] (grace 4s)"
	runLocal(t, []localTest{
		{"the other task runs", guest(func(w *localWorld) { w.record(2, me, api.Accepted); lender(w, "v1", runtime.Running, "n1") }), []string{"start web.0@2 (restarts 0)"}},
		{"the other task is starting", guest(func(w *localWorld) { w.record(2, me, api.Accepted); lender(w, "v1", runtime.Created, "") }),
			[]string{"report web.0@2 accepted: waits for the network of vpn.0"}},
		{"it has waited for long", guest(func(w *localWorld) {
			w.record(2, me, api.Accepted).Reason = "waits for the network of vpn.0"
			w.changed[w.job.Slot(0)] = w.Now.Add(-time.Hour)
			lender(w, "v1", runtime.Exited, "")
		}), nil},
		{"the other task runs elsewhere", guest(func(w *localWorld) { w.record(2, me, api.Accepted) }),
			[]string{"report web.0@2 stopped: vpn.0, whose network it uses, does not run here any more"}},
		{"both share a network", guest(func(w *localWorld) { runs(w, "n1"); lender(w, "v1", runtime.Running, "n1") }), nil},
		{"the other task has ended", guest(func(w *localWorld) { runs(w, "n1"); lender(w, "v1", runtime.Exited, "") }), nil},
		{"the other task has started again", guest(func(w *localWorld) { runs(w, "n1"); lender(w, "v1", runtime.Running, "n2") }), []string{again}},
		{"so it seems, since it is younger", guest(func(w *localWorld) { runs(w, ""); lender(w, "v1", runtime.Running, "n2") }), []string{again}},
		{"an engine that is busy does not say", guest(func(w *localWorld) {
			runs(w, "").PID = 0
			w.Slots[w.job.Slot(0)].PID = 0
			lender(w, "v1", runtime.Running, "n2")
		}), nil},
		{"it was stopped for that", guest(func(w *localWorld) {
			w.running(2, "c2")
			h := w.held("c2", 2, runtime.Exited)
			h.FinishedAt, w.StopAsked = w.Now, map[string]time.Time{"c2": w.Now.Add(-time.Second)}
			lender(w, "v1", runtime.Running, "n2")
		}), []string{"start web.0@2 (restarts 1)"}},
	})
}

// Two tasks in one network cannot listen on the same port. So the earlier copy of a task that uses the network of another
// one, or of the machine, ends first.
func TestGuestMakesRoom(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for network, want := range map[string]bool{"": false, "job:vpn": true, "host": true} {
		c, table, _ := aCore(t, now, &[]members.Member{{ID: "a", Boot: "b1"}})
		runs := func(j *record.Job, hash string) {
			a := record.Assignment{State: api.Running, Hash: hash, ContainerID: j.Spec.Name, StartedAt: now, Key: j.Slot(0), Stamp: gossip.Stamp{Major: 1, Mid: "a", Writer: "a.b1"}}
			learn(t, c, table, &a, now)
		}
		vpn, app := api.NewJob(), api.NewJob()
		vpn.Name, vpn.Driver = "vpn", "fake"
		app.Name, app.Driver, app.NetworkMode = "app", "fake", network
		if network == "host" {
			app.NetworkMode, app.HostNamespaces = "", []string{"network"}
		}
		create(t, c, table, vpn, now)
		r := create(t, c, table, app, now)
		runs(c.Job("vpn"), c.Job("vpn").Hash)
		runs(c.Job("app"), "old")
		c.SetContainers([]action.Container{{Driver: "fake", Container: runtime.Container{
			ID: "app", State: runtime.Running, StartedAt: now,
			Labels: runtime.Labels{Job: "app", Life: c.Job("app").Incarnation(), Epoch: 1, Node: "a", Boot: "b1", TemplateHash: "old"},
		}}}, nil, now)
		accepted, refusals := c.Accept("b", bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 2}}}, r, nil, now)
		if len(accepted) != 1 {
			t.Fatalf("with the network %q, the node refuses the slot: %+v", network, refusals[0])
		}
		if got := c.Slot(c.Job("app").Slot(0)).StopFirst; got != want {
			t.Errorf("with the network %q, the earlier copy stops first: %t, want %t", network, got, want)
		}
	}
}
