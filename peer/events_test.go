package peer_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// replay is the state of the cluster as the events of one node describe it.
type replay struct {
	mu    sync.Mutex               // guards the other fields
	tasks map[string]api.EventType // the last event of each task
	nodes map[string]api.EventType // the last event of each node, by name
	uids  map[string]string        // uid → type and message
	twice []string                 // messages of events that came more than once
}

// replayOf follows the events of n until the test ends.
func (c *cluster) replayOf(n *node) *replay {
	r := &replay{tasks: map[string]api.EventType{}, nodes: map[string]api.EventType{}, uids: map[string]string{}}
	a, done := n.agent, make(chan struct{})
	go func() {
		defer close(done)
		// This returns when the test ends or the node stops.
		_ = a.Events(c.t.Context(), api.EventFilter{Follow: true}, func(e api.Event) error {
			r.take(e)
			return nil
		})
	}()
	c.t.Cleanup(func() { <-done })
	synctest.Wait() // until it follows
	return r
}

func (r *replay) take(e api.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	family, _, _ := strings.Cut(string(e.Type), ".")
	switch {
	case family == "task":
		if e.Type != api.EventTaskSuperseded {
			r.tasks[e.Task] = e.Type
		}
	case family == "node" && e.Type != api.EventNodeJoined:
		r.nodes[e.NodeName] = e.Type
	}
	if e.UID == "" {
		return
	}
	if r.uids[e.UID] != "" {
		r.twice = append(r.twice, e.Message)
	}
	r.uids[e.UID] = string(e.Type) + " " + e.Message
}

// state returns copies of the fields with these names.
func (r *replay) state() (tasks, nodes map[string]api.EventType, twice []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.tasks), maps.Clone(r.nodes), slices.Clone(r.twice)
}

// has returns the messages of all events of a type, sorted.
func (r *replay) has(t api.EventType) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []string
	for _, text := range r.uids {
		if message, ok := strings.CutPrefix(text, string(t)+" "); ok {
			out = append(out, message)
		}
	}
	slices.Sort(out)
	return out
}

// All nodes report the same events when tasks are placed, when a node dies and returns, and when a
// node is drained or a job removed. After that, the last event of each task and node matches its
// state.
func TestClusterEvents(t *testing.T) {
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		var all []*replay
		for _, n := range c.nodes[:3] {
			all = append(all, c.replayOf(n))
		}
		c.run(10*time.Second, service("web", 6))
		victim := c.nodes[3]
		lost := runs("web", victim)
		c.crash(victim)
		c.settle(10*time.Second, c.rest(victim)...)
		time.Sleep(time.Second)
		for i, r := range all {
			// A task is superseded if the node heard of the new attempt before it noticed the
			// death.
			gone := append(r.has(api.EventTaskLost), r.has(api.EventTaskSuperseded)...)
			if len(gone) != lost {
				t.Errorf("%s reports %q as lost, want %d tasks", c.nodes[i].name, gone, lost)
			}
			left := "" // the number of tasks to move, if any were left when it reported the death
			if open := len(r.has(api.EventTaskLost)); open > 0 {
				left = fmt.Sprintf("; %d task", open)
			}
			if got := r.has(api.EventNodeFailed); len(got) != 1 || !strings.HasPrefix(got[0], "n3: connection refused") ||
				!strings.Contains(got[0], left) {
				t.Errorf("%s reports these failed nodes: %q, want n3 and how many tasks it had", c.nodes[i].name, got)
			}
		}
		victim.start(false)
		c.settle(30*time.Second, c.nodes...)
		c.did(c.nodes[0].agent.DrainNode(t.Context(), "n2", api.Draining{}))
		c.within(time.Minute, "n2 is drained", nodeIs(c.nodes[:1], "n2", func(n api.Node) bool { return n.Status == api.NodeDrained }))
		c.scale(c.nodes[1], "web", 4)
		time.Sleep(10 * time.Second)
		synctest.Wait()
		for i, r := range all {
			tasks, nodes, twice := r.state()
			want := map[string]api.EventType{"web.0": api.EventTaskRunning, "web.1": api.EventTaskRunning, "web.2": api.EventTaskRunning,
				"web.3": api.EventTaskRunning, "web.4": api.EventTaskStopped, "web.5": api.EventTaskStopped}
			if !maps.Equal(tasks, want) {
				t.Errorf("the last events of the tasks on %s are %v", c.nodes[i].name, tasks)
			}
			delete(nodes, c.nodes[i].name)
			if nodes["n3"] != api.EventNodeReady || i != 2 && nodes["n2"] != api.EventNodeDrained {
				t.Errorf("the last events of the nodes on %s are %v", c.nodes[i].name, nodes)
			}
			if len(twice) > 0 {
				t.Errorf("%s reports these events twice: %q", c.nodes[i].name, twice)
			}
			for _, kind := range []api.EventType{api.EventJobCreated, api.EventJobUpdated, api.EventTaskRunning, api.EventTaskStopped,
				api.EventTaskPlaced} {
				if got, want := r.has(kind), all[0].has(kind); !slices.Equal(got, want) {
					t.Errorf("%s: %s reports %q, %s reports %q", kind, c.nodes[i].name, got, c.nodes[0].name, want)
				}
			}
		}
		c.did(c.nodes[1].agent.Remove(t.Context(), "web", api.WriteOptions{}))
		time.Sleep(10 * time.Second)
		if got := all[0].has(api.EventJobRemoved); len(got) != 1 {
			t.Errorf("events of the job's removal: %q, want one", got)
		}
	})
}

// A client that waits for a change of a job wakes up when that job changes, and not before. A
// client that waits for a job to run, or to be gone, gets an answer as soon as that is true.
func TestClusterWaits(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		asked := c.nodes[2].agent
		c.run(10*time.Second, service("api", 1))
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
		c.scale(c.nodes[1], "api", 2)
		begun := time.Now()
		if got := <-heard; got == known || time.Since(begun) > time.Second {
			t.Errorf("woke up at revision %s, from %s, %v after the change", got, known, time.Since(begun))
		}

		created := time.Now()
		c.submit(c.nodes[0], service("web", 3))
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
		c.remove(c.nodes[0], "web")
		job, reached, err = asked.WaitJob(ctx, "web", api.GoalGone)
		if err != nil || !reached || job.Name != "web" || runs("web", c.nodes...) > 0 {
			t.Errorf("waiting until web is gone: %v, %v, %d tasks run", reached, err, runs("web", c.nodes...))
		}
		c.settle(10*time.Second, c.nodes...)
	})
}

// A node that is cut off from all others reports that as an event. After the partition its events
// describe the real state again.
func TestClusterIsolatedEvents(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 3))
		alone := c.nodes[1]
		r := c.replayOf(alone)
		c.split([]*node{alone})
		c.settle(time.Minute, alone)
		if got := r.has(api.EventNodeIsolated); len(got) != 1 {
			t.Errorf("the node that was cut off reports %q, want one event", got)
		}
		c.heal()
		c.settle(time.Minute, c.nodes...)
		time.Sleep(30 * time.Second)
		tasks, nodes, twice := r.state()
		for _, n := range c.nodes {
			if nodes[n.name] != api.EventNodeReady {
				t.Errorf("after the partition the last event of %s is %s", n.name, nodes[n.name])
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
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		ctx := api.WithCaller(t.Context(), api.Token{Name: "boss", Role: api.AdminRole})
		a := c.nodes[0].agent
		c.did(a.LabelNode(ctx, "n1", api.LabelChange{"zone": new("eu")}))
		testkit.Must(t, a.SetSecret(ctx, "pin", []byte("hunter2")))
		c.did(a.CreateToken(ctx, api.TokenRequest{Name: "ci", Role: api.ReadRole}))
		c.did(a.Submit(ctx, service("web", 1), api.WriteOptions{}))
		victim := c.nodes[1]
		c.crash(victim)
		c.within(time.Minute, "n1 is removed", func() string { return failure(a.RemoveNode(ctx, "n1")) })
		time.Sleep(5 * time.Second)
		want := []api.EventType{api.EventNodeChanged, api.EventSecretSet, api.EventTokenCreated, api.EventJobCreated, api.EventNodeLeft}
		for _, n := range c.rest(victim) {
			var got []api.EventType
			err := n.agent.Events(ctx, api.EventFilter{}, func(e api.Event) error {
				if e.Token == "boss" && strings.HasSuffix(e.Message, ", by token boss") {
					got = append(got, e.Type)
				}
				return nil
			})
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%s names the token in %v, %v; want %v", n.name, got, err, want)
			}
		}
	})
}
