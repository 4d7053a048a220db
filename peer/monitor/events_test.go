package monitor_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// All nodes report the same events when tasks are placed, when a node dies and returns, and when a
// node is drained or a job removed. After that, the last event of each task and node matches its
// state.
func TestClusterEvents(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		var all []*peertest.Replay
		for _, n := range c.Nodes[:3] {
			all = append(all, c.ReplayOf(n))
		}
		c.Run(10*time.Second, peertest.Service("web", 6))
		victim := c.Nodes[3]
		lost := peertest.Runs("web", victim)
		c.Crash(victim)
		c.Settle(10*time.Second, c.Rest(victim)...)
		time.Sleep(time.Second)
		for i, r := range all {
			// A task is superseded if the node heard of the new attempt before it noticed the
			// death.
			gone := append(r.Has(api.EventTaskLost), r.Has(api.EventTaskSuperseded)...)
			if len(gone) != lost {
				t.Errorf("%s reports %q as lost, want %d tasks", c.Nodes[i].Name, gone, lost)
			}
			left := "" // the number of tasks to move, if any were left when it reported the death
			if open := len(r.Has(api.EventTaskLost)); open > 0 {
				left = fmt.Sprintf("; %d task", open)
			}
			if got := r.Has(api.EventNodeFailed); len(got) != 1 || !strings.HasPrefix(got[0], "n3: connection refused") ||
				!strings.Contains(got[0], left) {
				t.Errorf("%s reports these failed nodes: %q, want n3 and how many tasks it had", c.Nodes[i].Name, got)
			}
		}
		victim.Start()
		c.Settle(30*time.Second, c.Nodes...)
		c.Did(c.Nodes[0].Agent.DrainNode(t.Context(), "n2", api.Draining{}))
		c.Within(time.Minute, "n2 is drained", peertest.NodeIs(c.Nodes[:1], "n2",
			func(n api.Node) bool { return n.Status == api.NodeDrained }))
		c.Scale(c.Nodes[1], "web", 4)
		time.Sleep(10 * time.Second)
		synctest.Wait()
		for i, r := range all {
			tasks, nodes, twice := r.State()
			want := map[string]api.EventType{"web.0": api.EventTaskRunning, "web.1": api.EventTaskRunning, "web.2": api.EventTaskRunning,
				"web.3": api.EventTaskRunning, "web.4": api.EventTaskStopped, "web.5": api.EventTaskStopped}
			if !maps.Equal(tasks, want) {
				t.Errorf("the last events of the tasks on %s are %v", c.Nodes[i].Name, tasks)
			}
			delete(nodes, c.Nodes[i].Name)
			if nodes["n3"] != api.EventNodeReady || i != 2 && nodes["n2"] != api.EventNodeDrained {
				t.Errorf("the last events of the nodes on %s are %v", c.Nodes[i].Name, nodes)
			}
			if len(twice) > 0 {
				t.Errorf("%s reports these events twice: %q", c.Nodes[i].Name, twice)
			}
			for _, kind := range []api.EventType{api.EventJobCreated, api.EventJobUpdated, api.EventTaskRunning, api.EventTaskStopped,
				api.EventTaskPlaced} {
				if got, want := r.Has(kind), all[0].Has(kind); !slices.Equal(got, want) {
					t.Errorf("%s: %s reports %q, %s reports %q", kind, c.Nodes[i].Name, got, c.Nodes[0].Name, want)
				}
			}
		}
		c.Did(c.Nodes[1].Agent.Remove(t.Context(), "web", api.WriteOptions{}))
		time.Sleep(10 * time.Second)
		if got := all[0].Has(api.EventJobRemoved); len(got) != 1 {
			t.Errorf("events of the job's removal: %q, want one", got)
		}
	})
}

// A client that waits for a change of a job wakes up when that job changes, and not before. A
// client that waits for a job to run, or to be gone, gets an answer as soon as that is true.
func TestClusterWaits(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		asked := c.Nodes[2].Agent
		c.Run(10*time.Second, peertest.Service("api", 1))
		time.Sleep(time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		known := asked.Revision(ctx, "api", "")
		heard := make(chan string, 1)
		go func() { heard <- asked.Revision(ctx, "api", known) }()
		time.Sleep(30 * time.Second)
		if len(heard) > 0 {
			t.Fatal("a client woke up although nothing had changed")
		}
		c.Scale(c.Nodes[1], "api", 2)
		begun := time.Now()
		if got := <-heard; got == known || time.Since(begun) > time.Second {
			t.Errorf("woke up at revision %s, from %s, %v after the change", got, known, time.Since(begun))
		}

		created := time.Now()
		c.Submit(c.Nodes[0], peertest.Service("web", 3))
		job, reached, err := asked.WaitJob(ctx, "web", api.GoalRunning)
		if err != nil || !reached || job.Status.Running != 3 {
			t.Errorf("waiting until web runs: %v, %v, %+v", reached, err, job.Status)
		}
		t.Logf("three tasks run %v after the job was submitted", time.Since(created))
		if _, _, err := asked.WaitJob(ctx, "web", api.GoalComplete); api.CodeOf(err) != api.Invalid {
			t.Errorf("waiting for a service to complete: %v", err)
		}
		if _, _, err := asked.WaitJob(ctx, "none", api.GoalRunning); api.CodeOf(err) != api.JobNotFound {
			t.Errorf("waiting for a job that does not exist: %v", err)
		}
		short, cancelShort := context.WithTimeout(ctx, time.Second)
		defer cancelShort()
		if job, reached, err := asked.WaitJob(short, "web", api.GoalGone); err != nil || reached || job.Name != "web" {
			t.Errorf("waiting until web is gone, while it runs: %v, %v", reached, err)
		}
		c.RemoveJob(c.Nodes[0], "web")
		job, reached, err = asked.WaitJob(ctx, "web", api.GoalGone)
		if err != nil || !reached || job.Name != "web" || peertest.Runs("web", c.Nodes...) > 0 {
			t.Errorf("waiting until web is gone: %v, %v, %d tasks run", reached, err, peertest.Runs("web", c.Nodes...))
		}
		c.Settle(10*time.Second, c.Nodes...)
	})
}

// A node that is cut off from all others reports that as an event. After the partition its events
// describe the real state again.
func TestClusterIsolatedEvents(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 3))
		alone := c.Nodes[1]
		r := c.ReplayOf(alone)
		c.Split([]*peertest.Node{alone})
		c.Settle(time.Minute, alone)
		c.Pass(time.Second) // a node lists a failure at once, but creates its events at the next tick
		if got := r.Has(api.EventNodeIsolated); len(got) != 1 {
			t.Errorf("the node that was cut off reports %q, want one event", got)
		}
		c.Heal()
		c.Settle(time.Minute, c.Nodes...)
		time.Sleep(30 * time.Second)
		tasks, nodes, twice := r.State()
		for _, n := range c.Nodes {
			if nodes[n.Name] != api.EventNodeReady {
				t.Errorf("after the partition the last event of %s is %s", n.Name, nodes[n.Name])
			}
		}
		for id, last := range tasks {
			if last != api.EventTaskRunning {
				t.Errorf("after the partition the last event of %s is %s", id, last)
			}
		}
		if len(twice) > 0 {
			t.Errorf("these events were reported twice: %q", twice)
		}
	})
}

// Each node says with which token somebody has changed something, whatever it is and wherever it was asked for.
func TestClusterEventsNameTokens(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		ctx := api.WithCaller(t.Context(), api.Token{Name: "boss", Role: api.AdminRole})
		a := c.Nodes[0].Agent
		c.Did(a.LabelNode(ctx, "n1", api.LabelChange{"zone": new("eu")}))
		c.Did(a.SetSecret(ctx, "pin", []byte("hunter2"), api.SecretOptions{}))
		c.Did(a.CreateToken(ctx, api.TokenRequest{Name: "ci", Role: api.ReadRole}))
		c.Did(a.Submit(ctx, peertest.Service("web", 1), api.WriteOptions{}))
		victim := c.Nodes[1]
		c.Crash(victim)
		c.Within(time.Minute, "n1 is removed", func() string { return peertest.Failure(a.RemoveNode(ctx, "n1", api.NodeRemoval{})) })
		time.Sleep(5 * time.Second)
		want := []api.EventType{api.EventNodeChanged, api.EventSecretSet, api.EventTokenCreated, api.EventJobCreated, api.EventNodeLeft}
		for _, n := range c.Rest(victim) {
			var got []api.EventType
			err := n.Agent.Events(ctx, api.EventFilter{}, func(e api.Event) error {
				if e.Token == "boss" && strings.HasSuffix(e.Message, ", by token boss") {
					got = append(got, e.Type)
				}
				return nil
			})
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%s names the token in %v, %v; want %v", n.Name, got, err, want)
			}
		}
	})
}
