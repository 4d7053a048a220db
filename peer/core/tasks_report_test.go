package core_test

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// reportApp reports r of the current attempt at app.0. Unlike [nodetest.Watched.Tell], it passes on all of r.
func reportApp(c *nodetest.Watched, r action.Report) {
	r.Key = c.Table.Job("app").Slot(0)
	r.Epoch = c.Table.Slot(r.Key).Epoch()
	c.Report(r, c.Now)
	c.Take(c.Table.Outbox()...)
}

// restartApp starts app.0 again in place, after a crash with its pause or for another cause.
func restartApp(c *nodetest.Watched, crashed bool) {
	if crashed {
		reportApp(c, action.Report{State: api.Starting, Ended: c.Now, Reason: nodetest.SecretOutput})
	}
	a := c.Table.Slot(c.Table.Job("app").Slot(0))
	c.Starting(action.Start{Key: a.Key, Epoch: a.Epoch(), Restarts: a.Restarts + 1, Why: nodetest.SecretOutput, Crashed: crashed}, c.Now)
	c.Runs("")
}

func TestAlertOfATaskThatAnswersNobody(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(j *api.Job) {
		j.Ports = []api.Port{{Published: 8080, Target: 80, Mode: "ingress"}, {Published: 8443, Target: 443, Mode: "ingress"}}
	})
	c.AcceptApp()
	container := &runtime.Container{ID: "w", State: runtime.Running, StartedAt: c.Now, Listens: []uint16{81}}
	reportApp(c, action.Report{State: api.Running, Container: container})
	c.Wait(50 * time.Second)
	c.Wants("while it may still be starting")
	c.Wait(time.Minute)
	c.Says(c.Wants("when it listens elsewhere", "task_unserved/app"), "not listening on port 80, the target of ingress port 8080", "orch services")
	container.Listens = []uint16{80}
	reportApp(c, action.Report{State: api.Running, Container: container})
	c.Wants("when it listens on one of them")
	reportApp(c, action.Report{State: api.Running, Container: container}.Because(reason.New(reason.Paused)))
	c.Wants("when it has just been paused")
	c.Wait(time.Minute)
	c.Says(c.Wants("when it stays paused", "task_unserved/app"), "app.0 is paused on node n1", "orch restart app.0")
}

func TestAlertOfCrashes(t *testing.T) {
	for _, each := range []time.Duration{2 * time.Second, 4 * time.Minute} {
		t.Run(each.String(), func(t *testing.T) {
			c := nodetest.NewWatched(t, 0)
			c.AddApp(func(*api.Job) {})
			c.AcceptApp()
			c.Runs("")
			for range 5 {
				c.Wait(time.Second)
				restartApp(c, false)
			}
			c.Wants("after reboots")
			first := c.Now.Add(each)
			for crash := 1; crash <= 8; crash++ {
				c.Wait(each)
				if crash > 3 {
					c.Wants(fmt.Sprint("before crash ", crash), "task_crashing/app")
				}
				if crash%4 == 0 {
					c.Fails()
					c.Wait(10 * time.Second) // the node sits out after a failure
					c.Wants("between two attempts", "task_crashing/app")
					c.AcceptApp()
					c.Wants("in the next attempt", "task_crashing/app")
					c.Runs("")
					continue
				}
				restartApp(c, true)
				if crash < 3 {
					c.Wants(fmt.Sprint("after crash ", crash))
				}
			}
			c.AcceptApp()
			c.Runs("")
			a := c.Wants("after all crashes and a move", "task_crashing/app")
			c.Says(a, "app.0 keeps crashing", "orch logs app")
			if !a.Since.Equal(first) {
				t.Errorf("it began at %s, want %s", a.Since, first)
			}
			c.Wait(min(2*c.Now.Sub(first), record.SteadyAfter))
			c.Wants("when it has run for long")
			restartApp(c, false)
			c.Wants("after another reboot")
		})
	}
}

// However long a task has crashed at each start, as for lack of its database, the alert clears soon after it stays up.
func TestAlertOfCrashesEndsWithItsCause(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(*api.Job) {})
	c.AcceptApp()
	c.Runs("")
	c.Wait(time.Hour)
	for crash := 1; crash <= 10; crash++ {
		c.Wait(2 * time.Second)
		reportApp(c, action.Report{State: api.Starting, Ended: c.Now, Reason: nodetest.SecretOutput})
		c.Wait(time.Minute) // the restart delay
		restartApp(c, false)
		if crash >= 3 {
			c.Wants(fmt.Sprint("at the start after crash ", crash), "task_crashing/app")
		}
	}

	c.Wait(29 * time.Second)
	c.Wants("soon after the last start", "task_crashing/app")
	c.Wait(time.Second)
	c.Wants("when it has stayed up")
	restartApp(c, false)
	c.Wants("after a reboot")
}

// TestReportsLeaveCopiesAlone has a node whose task has left with its volume, which then became a copy. What the node says of the
// task later must not make that a volume that a task has used: orch would keep it for ever.
func TestReportsLeaveCopiesAlone(t *testing.T) {
	c := nodetest.NewPrimary(t, 0, nil)
	key := "v/data/engineofn1"
	r, ok := c.Replica.Get(key)
	if !ok {
		t.Fatal("the node has no record of its volume")
	}
	r.Value, r.Stamp.Minor, r.Stamp.Writer = []byte(`{"node":"`+string(nodetest.ID("n1"))+
		`","name":"n1","chosen":-1,"unused":true,"made":7,"copy":true}`), 99, "other"
	c.Take(r)
	for _, state := range []api.TaskState{api.Running, api.Stopped} {
		c.Report(action.Report{Key: c.Table.Job("db").Slot(0), Epoch: 1, State: state, Reason: "late"}, c.Now)
		c.Take(c.Table.Outbox()...)
		if now, _ := c.Replica.Get(key); now.Stamp != r.Stamp {
			t.Errorf("after a report that the task is %s, the copy is %s", state, now.Value)
		}
	}
}

// TestHealthIsRecorded follows the record of a slot through the checks of two containers.
func TestHealthIsRecorded(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, _, job := nodetest.NewCore(t, now, new([]members.Member))
	award := bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 1}}}
	if accepted, refusals := c.Bidder.Accept("b", award, job, nil, now); len(accepted) != 1 {
		t.Fatalf("the node refuses the slot: %+v", refusals)
	}
	k := record.SlotKey{Job: "web", Incarnation: int64(job.Stamp.Major)}
	container := runtime.Container{ID: "c1", State: runtime.Running, StartedAt: now}
	for i, step := range []struct {
		id        string
		health    runtime.Health
		report    string
		want      runtime.Health
		wantSays  string
		healthyAt int // seconds, or -1 if it has not been healthy
		writes    int
	}{
		{"c1", runtime.HealthStarting, "refused", runtime.HealthStarting, "", -1, 1},
		{"c1", runtime.HealthStarting, "503", runtime.HealthStarting, "", -1, 0},
		{"c1", runtime.Healthy, "", runtime.Healthy, "", 2, 1},
		{"c1", runtime.Healthy, "503", runtime.Healthy, "", 2, 0},
		{"c1", runtime.HealthStarting, "", runtime.Healthy, "", 2, 0},
		{"c1", runtime.Unhealthy, "503", runtime.Unhealthy, "503", 2, 1},
		{"c1", runtime.Unhealthy, "504", runtime.Unhealthy, "503", 2, 0},
		{"c2", runtime.HealthStarting, "", runtime.HealthStarting, "", -1, 1},
		{"c2", runtime.Healthy, "", runtime.Healthy, "", 8, 1},
		{"c3", runtime.HealthStarting, "", runtime.HealthStarting, "", -1, 1},
		{"c3", "", "out of reach", "", "out of reach", -1, 1}, // the node cannot check it
		{"c3", "", "out of reach", "", "out of reach", -1, 0},
	} {
		before := c.Table.Slot(k).Stamp.Minor
		container.ID, container.Health, container.HealthReport = step.id, step.health, step.report
		c.Report(action.Report{Key: k, Epoch: 1, State: api.Running, Container: &container}, now.Add(time.Duration(i)*time.Second))
		var healthy time.Time
		if step.healthyAt >= 0 {
			healthy = now.Add(time.Duration(step.healthyAt) * time.Second)
		}
		a := c.Table.Slot(k)
		if a.Health != step.want || a.HealthReport != step.wantSays ||
			!a.HealthyAt.Equal(healthy) || int(a.Stamp.Minor-before) != step.writes {
			t.Errorf("step %d: got %s (%s) since %s after %d writes, want %+v",
				i, a.Health, a.HealthReport, a.HealthyAt, a.Stamp.Minor-before, step)
		}
	}
	c.Starting(action.Start{Key: k, Epoch: 1, Restarts: 1}, now)
	if a := c.Table.Slot(k); a.Health != "" || !a.HealthyAt.IsZero() {
		t.Errorf("while it starts again, it is %s since %s, want no health", a.Health, a.HealthyAt)
	}
}

// The record of a task says on which ports it listens. Without the network of the services, those are
// the ports that it publishes.
func TestRecordSaysWhereATaskListens(t *testing.T) {
	ports := []api.Port{{Published: 53, Protocol: "udp"}, {Target: 8080, Published: 80}, {Published: 25}}
	inside := netip.MustParseAddr("10.0.0.2")
	many := make([]uint16, 300)
	for i := range many {
		many[i] = uint16(i + 1)
	}
	for name, tt := range map[string]struct {
		change func(*runtime.Container)
		want   int // how many ports, or -1 if the record need not change
	}{
		"not in the network":     {func(c *runtime.Container) { c.Labels.Ports = ports }, 2},
		"nothing is known yet":   {func(c *runtime.Container) { c.Address, c.Labels.Ports = inside, ports }, -1},
		"no port is open":        {func(c *runtime.Container) { c.Address, c.Listens = inside, []uint16{} }, 0},
		"the same port as noted": {func(c *runtime.Container) { c.Address, c.Listens = inside, []uint16{7} }, -1},
		"hundreds of ports":      {func(c *runtime.Container) { c.Address, c.Listens = inside, many }, 100},
	} {
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		s := nodetest.NewServiceNode(t, time.Now())
		j := s.Table.Job("web")
		s.Runs(j, "a", func(a *record.Assignment) { a.ContainerID, a.PID, a.OpenPorts, a.StartedAt = "c2", 5, "7", now })
		h := action.Container{Driver: "fake",
			ID: "c2", State: runtime.Running, PID: 5, StartedAt: now,
			Labels: runtime.Labels{Job: "web", Incarnation: j.Incarnation(), Epoch: 2, Node: "a", TemplateHash: j.Hash}}
		tt.change(&h.Container)
		s.Machine.SetContainers([]action.Container{h}, nil, now)
		before := s.Table.Slot(j.Slot(0)).Stamp
		nodetest.Tick(s.Core, s.Now)
		a := s.Table.Slot(j.Slot(0))
		got := len(s.Service("web").Ports)
		if a.Stamp == before {
			got = -1
		}
		if got != tt.want {
			t.Errorf("%s: the record names %q, %d ports; want %d", name, a.OpenPorts, got, tt.want)
		}
	}
}
