package core_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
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
		}, []string{"place web[0]: its last award was declined: no room"}},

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
			if got := words(w.plan()); !slices.Equal(got, test.want) {
				t.Errorf("\n got %q\nwant %q", got, test.want)
			}
		})
	}
}

func TestReconcileOnce(t *testing.T) {
	once := func(change func(*localWorld)) func(*localWorld) {
		return func(w *localWorld) {
			w.job.Spec.Type, w.job.Spec.Restart.Policy, w.job.Awarder = api.BatchJob, "no", &record.Awarder{Node: "other"}
			change(w)
		}
	}
	ago := func(w *localWorld, d time.Duration) { w.changed[w.job.Slot(0)] = w.Now.Add(-d) }
	runLocal(t, []localTest{
		{"awarded a moment ago, and the award has not arrived", once(func(w *localWorld) { w.record(1, me, "awarded") }), nil},
		{"awarded a minute ago, and the award has not arrived", once(func(w *localWorld) { w.record(1, me, "awarded"); ago(w, time.Minute) }),
			[]string{"report web.0@1 stopped: the award did not arrive"}},
		{"awarded, and not wanted any more", once(func(w *localWorld) { w.record(1, me, "awarded"); w.job.Stopped = true }),
			[]string{"report web.0@1 stopped: the award did not arrive"}},
		{"awarded, but it runs: this node has lost its own record", once(func(w *localWorld) { w.record(1, me, "awarded"); w.held("c1", 1, runtime.Running) }),
			[]string{"report web.0@1 running [c1]"}},
		{"accepted", once(func(w *localWorld) { w.record(1, me, api.Accepted) }), []string{"start web.0@1 (restarts 0)"}},
		{"starting since a moment ago, and there is no container", once(func(w *localWorld) { w.record(1, me, api.Starting) }), nil},
		{"starting for a minute, and there is no container", once(func(w *localWorld) { w.record(1, me, api.Starting); ago(w, time.Minute) }),
			[]string{"report web.0@1 failed: its container is gone; it may have run"}},
		{"running, and there is no container", once(func(w *localWorld) { w.running(1, "c1"); ago(w, time.Minute) }),
			[]string{"report web.0@1 failed: its container is gone; it may have run"}},
	})
}

// onceCore returns a node with the job import, whose only task runs at most once, and the award of
// that task to node to. The node has written its note of the award, but not sent it.
func onceCore(t *testing.T, now time.Time, room api.Resources, to api.NodeID) (c *core.Core, job gossip.Record, aw bidding.Award) {
	t.Helper()
	c, table, _ := aCore(t, now, new([]members.Member))
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Type, spec.Restart.Policy, spec.Resources = "import", "fake", api.BatchJob, "no", room
	job = create(t, c, table, spec, now)
	value, err := json.Marshal(job)
	if err != nil {
		t.Fatal(err)
	}
	aw = bidding.Award{Wire: wire.MaxVersion, Boot: "b1", Seq: 1, Job: value, Slots: []bidding.AwardSlot{{Epoch: 1}}}
	aw, keys, refusal := c.NoteAward(to, aw, now)
	if len(keys) != 1 || refusal != nil {
		t.Fatalf("the award is noted under keys %q, refusal %+v, want one key", keys, refusal)
	}
	return c, job, aw
}

// A node that is awarded a task which runs at most once records whether it accepts. Only if it
// declines may the task be awarded again.
func TestAwardAtMostOnceIsFinal(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	small, huge := api.Resources{CPUs: 100, Memory: 1 << 20}, api.Resources{CPUs: 64_000, Memory: 1 << 20}
	for _, test := range []struct {
		name  string
		room  api.Resources
		to    api.NodeID
		state api.TaskState
		code  string // of the refusal, or ""
		again string // the same for the next award
	}{
		{"accepted", small, "a", api.Accepted, "", bidding.CodeMayHaveRun},
		{"no room", huge, "a", api.Stopped, bidding.CodeNoRoom, bidding.CodeNoRoom},
		{"awarded to another node", small, "b", "awarded", bidding.CodeStaleEpoch, bidding.CodeMayHaveRun},
	} {
		t.Run(test.name, func(t *testing.T) {
			c, job, aw := onceCore(t, now, test.room, test.to)
			code := func() string {
				_, refusals := c.Accept("a", aw, job, nil, now)
				if refusals[0] == nil {
					return ""
				}
				return refusals[0].Code
			}
			if got := code(); got != test.code {
				t.Errorf("the award is refused with code %q, want %q", got, test.code)
			}
			k := record.SlotKey{Job: "import", Incarnation: int64(job.Stamp.Major)}
			if a := c.Slot(k); a.State != test.state || a.Declined != (test.state == api.Stopped) {
				t.Errorf("the slot is %s, declined: %v; want %s", a.State, a.Declined, test.state)
			}
			aw.Seq, aw.Slots = 2, []bidding.AwardSlot{{Epoch: 2}}
			if got := code(); got != test.again {
				t.Errorf("the next award is refused with code %q, want %q", got, test.again)
			}
		})
	}
}

// The first release did not run tasks at most once. After an upgrade, a node takes over the batch
// jobs that forbid restarts, and a task that has failed before is not run again.
func TestJobOfTheFirstReleaseIsTakenOver(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, table, _ := aCore(t, now, new([]members.Member))
	life := uint64(now.UnixMilli())
	old := []gossip.Record{
		{Key: "j/import", Stamp: gossip.Stamp{Major: life, Minor: 1, Writer: "b.1"}, Value: []byte(
			`{"spec":{"name":"import","type":"batch","driver":"fake","command":["false"],"replicas":1,"restart":{"policy":"no","attempts":0}},"updated_at":"2026-01-01T00:00:00Z"}`)},
		{Key: fmt.Sprintf("a/import/%d/0", life), Stamp: gossip.Stamp{Major: 6, Mid: "b", Minor: 3, Writer: "b.1"}, Value: []byte(
			`{"state":"failed","template_hash":"x","failures":6,"exit_code":3}`)},
	}
	c.Apply(now, table.Load(now, old...).Changed, nil)
	now = now.Add(time.Hour)
	i := slices.IndexFunc(turn(c, now), func(a action.Action) bool { return a.String() == "take over import" })
	if i < 0 {
		t.Fatal("the node does not take the job over")
	}
	r, err := write(c, change.Of(action.BecomeAwarder{Job: "import", Incarnation: int64(life)}), now)
	if err != nil || r == nil {
		t.Fatalf("take the job over: %v, %v", r, err)
	}
	c.Apply(now, table.Load(now, *r).Changed, nil)
	if got := formatOf(t, *r); got != api.FormatTwo || int64(r.Stamp.Major) != int64(life) {
		t.Errorf("the job has format %d and life %d, want 2 and %d", got, r.Stamp.Major, life)
	}
	for _, a := range turn(c, now.Add(time.Hour)) {
		if auction, ok := a.(action.Auction); ok && auction.Job == "import" {
			t.Errorf("the task is run again: %s", a)
		}
	}
}
