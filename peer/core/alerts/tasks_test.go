package alerts_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/runtime"
)

func TestAlertOfTasksWithoutRoom(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(j *api.Job) { j.Replicas, j.Resources.Memory = 40, 1<<40 })
	created := c.Now
	c.Wait(10 * time.Second)
	c.Wants("while the auction may go on")
	c.Wait(time.Minute)
	a := c.Wants("after a minute", "task_unserved/app")
	c.Says(a, "app.0 is not running: no eligible node has enough free capacity (40 tasks affected)", "orch explain app")
	if !a.Since.Equal(created) {
		t.Errorf("it began at %s, want %s", a.Since, created)
	}
	c.Write(change.Stop("app", api.WriteOptions{}))
	c.Wait(time.Minute)
	c.Wants("when the job is stopped")
}

func TestNoAlertOfASlowStart(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(*api.Job) {})
	c.AcceptApp()
	c.Tell(action.Report{State: api.Pulling})
	c.Wait(4 * time.Minute)
	c.Wants("while the image is pulled")
	c.Runs(runtime.HealthStarting)
	c.Wait(time.Minute)
	c.Wants("before the first check has passed")
	c.Runs(runtime.Unhealthy)
	c.Says(c.Wants("when the checks fail", "task_unhealthy/app"), "app.0 is failing its health check", "orch inspect app.0")
	moved := *c.Table.Slot(c.Table.Job("app").Slot(0))
	moved.OldInstance = &record.OldInstance{Epoch: 1, Node: nodetest.ID("n2"), Hash: moved.Hash, StartedAt: c.Now}
	moved.Stamp.Major++
	r, err := moved.Record(c.Now)
	testkit.Must(t, err)
	c.Take(r)
	c.Wants("while the attempt before goes on beside it", "task_unhealthy/app")
	c.Runs(runtime.Healthy)
	c.Wants("when they pass")
}

func TestAlertOutlastsARestartOfItsNode(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(*api.Job) {})
	c.AcceptApp()
	c.Runs(runtime.Unhealthy)
	w := c.World(c.Now)
	w.Nodes[w.Self].Alive, w.Nodes[w.Self].AbsentSince, w.Nodes[w.Self].UnknownUntil = false, c.Now, c.Now.Add(time.Minute)
	if all := alerts.List(alerts.Input{World: w}); !slices.ContainsFunc(all, func(a api.Alert) bool { return a.ID == "task_unhealthy/app" }) {
		t.Errorf("the alerts are %+v, want that app is unhealthy", all)
	}
}

func TestAlertOfDataOnASilentEngine(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	for silent, want := range map[time.Duration]bool{10 * time.Second: false, 2 * time.Minute: true} {
		w := c.World(c.Now)
		w.Nodes[w.Self].LostDrivers = map[string]time.Time{"fake": c.Now.Add(-silent)}
		all := alerts.List(alerts.Input{World: w})
		if got := slices.ContainsFunc(all, func(a api.Alert) bool { return a.ID == "task_unserved/db" }); got != want {
			t.Errorf("after %s, the alerts are %+v; want one about db: %t", silent, all, want)
		}
	}
}

// TestFailoverIsAnnounced looks from the node of a copy at a task whose primary has just died.
func TestFailoverIsAnnounced(t *testing.T) {
	primary := nodetest.NewWatched(t, 2)
	primary.Pass(time.Minute)
	node := nodetest.Node{T: t, Now: primary.Now}
	c := &nodetest.Watched{Primary: &nodetest.Primary{Node: node, Others: slices.Clone(primary.Others)}}
	c.Core, c.Replica, _ = nodetest.NewCoreOf(t, nodetest.ID("n2"), c.Now, &c.Others)
	c.Write(change.Stop("web", api.WriteOptions{}))
	for _, v := range primary.World(c.Now).Volumes("data") {
		agreed := *v
		if v.Quorum != nil { // as if the voters had answered
			agreed.Quorum = &record.Quorum{Voters: slices.Sorted(maps.Keys(nodetest.Names)), LeaseTime: v.Quorum.LeaseTime}
		}
		r, _ := agreed.Record(c.Now)
		c.Take(r)
	}
	k := primary.Table.Job("db").Slot(0)
	for _, key := range []string{record.JobKey("db"), k.TableKey()} {
		r, _ := primary.Replica.Get(key)
		c.Take(r)
	}
	for id := range nodetest.Names {
		r, _ := primary.Replica.Get("m/" + string(id))
		c.Take(r)
	}
	c.Pass(5 * time.Minute)
	c.SetAway("n1")
	c.Pass(30 * time.Second)
	const coming = "after 2m0s, the task fails over to the node with the newest copy"
	c.Says(c.Wants("while the node may come back", "task_unserved/db"), coming, "orch ps --all --no-trunc db")
	ofNodes := slices.DeleteFunc(alerts.List(alerts.Input{World: c.World(c.Now)}), func(a api.Alert) bool { return a.Node == "" })
	c.Says(ofNodes[0], "has 1 task (db), which will fail over to a copy", "orch ps -f node=n1")
	got := status.Task(c.World(c.Now), c.Table.Job("db"), k)
	if !strings.Contains(got.Reason, coming) || !strings.Contains(got.Unknown, coming) {
		t.Errorf("the task says %q and %q, want %q in both", got.Reason, got.Unknown, coming)
	}
}

func TestAlertOfADomainThatLeadsNowhere(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.Pass(1)
	c.AddApp(func(j *api.Job) {
		j.Domains = []api.Domain{{Name: "www.lan", Redirect: "shop.lan"}, {Name: "shop.lan"}, {Name: "shop.lan", Path: "/api", Port: 3000}}
	})
	c.AcceptApp()
	container := &runtime.Container{ID: "w", State: runtime.Running, StartedAt: c.Now, Listens: []uint16{8080}}
	c.Tell(action.Report{State: api.Running, Container: container})
	c.Wants("while it may still be starting")
	c.Wait(2 * time.Minute)
	c.Says(c.Wants("when it listens elsewhere", "task_unserved/app"), "port 3000, the target of domain shop.lan/api", "orch services")
	container.Listens = []uint16{3000, 8080}
	c.Tell(action.Report{State: api.Running, Container: container})
	c.Wants("when it listens there")
}

func TestAlertOfRareCrashes(t *testing.T) {
	for name, tt := range map[string]struct {
		every time.Duration
		end   runtime.Container
		want  string
	}{
		"out of memory": {16 * time.Minute, runtime.Container{ExitCode: 137, OOM: true},
			"at intervals of up to 16m (out of memory, exit code 137)"},
		"four a day": {6 * time.Hour, runtime.Container{ExitCode: 2}, "at intervals of up to 6h0m (exit code 2)"},
		"one a day":  {24 * time.Hour, runtime.Container{ExitCode: 2}, ""},
		"ends well":  {time.Hour, runtime.Container{}, ""},
		"reboots":    {time.Hour, runtime.Container{ExitCode: 255, Interrupted: true}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := nodetest.NewWatched(t, 0)
			c.AddApp(func(*api.Job) {})
			c.AcceptApp()
			c.Runs("")
			tt.end.State = runtime.Exited
			for range 4 {
				c.Wants("after up to three")
				c.Wait(tt.every)
				a := *c.Table.Slot(c.Table.Job("app").Slot(0))
				a.NoteCrash(c.Now, &tt.end)
				a.Stamp.Major++
				r, err := a.Record(c.Now)
				testkit.Must(t, err)
				c.Take(r)
			}
			if tt.want != "" {
				c.Wait(tt.every)
				c.Says(c.Wants("when the fifth is due", "task_crashing/app"), tt.want, "orch logs app")
				c.Runs(runtime.Unhealthy)
				c.Wants("when something worse happens", "task_unhealthy/app")
				c.Runs(runtime.Healthy)
				c.Wait(tt.every)
			}
			c.Wants("in the end")
		})
	}
}
