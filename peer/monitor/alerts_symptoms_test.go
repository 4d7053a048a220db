package monitor_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A drained node that has said no goodbye is missed, and the advice loses nothing.
func TestClusterAlertOfUnpluggedDrainedNode(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Did(c.Nodes[0].Agent.DrainNode(t.Context(), "n2", api.Draining{}))
		c.Pass(10 * time.Second)
		c.Crash(c.Nodes[2])
		c.Within(time.Minute, "the others name it", listOnly(c.Live(), "node_away node n2: node n2 is unreachable "+
			"(no tasks are waiting for it): check its power and network [orch node inspect n2]"))
	})
}

func TestClusterAlertOfRunThatWaitsForADeadNode(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		backup, web := peertest.Batch("backup", 1), peertest.Service("web", 1)
		backup.Schedule = "* * * * *"
		backup.Constraints = []string{"node.name==n2"}
		web.Constraints = backup.Constraints
		c.Crash(c.Nodes[2])
		c.Within(time.Minute, "the others miss it", listOnly(c.Live(), "node_away"))
		c.Did(c.Nodes[0].Agent.Put(t.Context(), backup, api.WriteOptions{}))
		one := listOnly(c.Live(), "node_away node n2: node n2 is unreachable; backup cannot run without this node [orch nodes]")
		c.Within(2*time.Minute, "the others name the node and the job", one)
		keeps(c, 150*time.Second, "it stays one alert", one)
		c.Did(c.Nodes[0].Agent.Put(t.Context(), web, api.WriteOptions{}))
		c.Within(time.Minute, "a service names the node",
			listOnly(c.Live(), "node_away", "task_unserved job web: web.0 is not running: node n2 is unreachable"))
	})
}

// The home reaches the receiver only while its line is up.
func TestClusterAlertOfALineThatComesAndGoes(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		h, _ := addHook(c)
		home, rest := c.Nodes[2:], c.Nodes[:2]
		for range 5 {
			h.block(home...)
			c.Split(home)
			c.Pass(100 * time.Second)
			h.block()
			c.Heal()
			c.Pass(25 * time.Second)
		}
		trace := peertest.AllOf(listOnly(rest, "node_away node n2: flapping ("),
			listOnly(home, "node_cut_off node n2: flapping ("))
		c.Within(time.Minute, "both sides name the home", trace)
		c.Pass(3 * time.Minute)
		c.Holds("they still do", trace)
		c.Within(2*time.Minute, "all is well", listOnly(c.Nodes))
		c.Pass(2 * time.Minute)
		var got []string
		for _, message := range h.all() {
			_, text, _ := strings.Cut(message, ": ")
			got = append(got, text)
		}
		if want := []string{"+node n2", "-node n2"}; !slices.Equal(got, want) {
			t.Errorf("the receiver has heard %q, want %q", h.all(), want)
		}
	})
}

func TestClusterAlertOfATaskThatRunsTwice(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{HangStop: true})
		web := peertest.Service("web", 1)
		web.Update.Order = api.StartFirst
		c.Run(time.Minute, web)
		old := c.OwnerOf("web.0")
		c.Script(fake.Behaviour{})
		c.Did(old.Agent.DrainNode(t.Context(), old.Name, api.Draining{}))
		keeps(c, 2*time.Minute, "it may be stopping", listOnly(c.Nodes))
		c.Within(time.Minute, "all name it",
			listOnly(c.Nodes, "task_twice job web: web.0 is running twice: node "+old.Name+" has not stopped"))
		c.Crash(old)
		old.Start()
		c.Within(time.Minute, "a reboot has ended it", listOnly(c.Nodes))
	})
}

// A crash loop is one series without a gap, while the pauses grow and the task moves from node to node.
func TestClusterCrashLoopIsOneSeries(t *testing.T) {
	const every, scrapes = 15 * time.Second, 28
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{Ends: true, RunFor: 2 * time.Second, ExitCode: 3})
		c.Submit(c.Nodes[0], peertest.Service("web", 1))
		owners := map[string]bool{}
		seen := map[string]int{} // by series
		c.Pass(45 * time.Second)
		for range scrapes {
			c.Pass(every)
			text, err := c.Nodes[0].Agent.ClusterMetrics(t.Context())
			testkit.Must(t, err)
			for line := range strings.Lines(string(text)) {
				if series, ok := strings.CutSuffix(line, " 1\n"); ok && strings.HasPrefix(series, "orch_alert{") {
					seen[series]++
				}
			}
			for _, a := range attention(c.Nodes[0]) {
				owners[a.Node] = true
			}
		}
		if !slices.Equal(slices.Collect(maps.Values(seen)), []int{scrapes}) {
			t.Errorf("got the series %v, want one in all %d scrapes", seen, scrapes)
		}
		if len(owners) < 2 {
			t.Errorf("the alert has named the nodes %v, want several", owners)
		}
		c.Holds("it is one alert", listOnly(c.Nodes, "task_crashing job web: web.0 keeps crashing (exit code 3)"))
	})
}
