package peer_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A cordoned node gets no new tasks, but keeps those it has and still coordinates its jobs, also
// after a restart. After a resume it takes tasks that wait for room.
func TestClusterCordon(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(20*time.Second, service("web", 6))
		victim := c.coordinator(c.nodes[0], "web")
		asked := c.rest(victim)[0]
		had, begun := runs("web", victim), c.now()
		if n, err := asked.agent.CordonNode(t.Context(), victim.name); err != nil || !n.Cordoned || n.Status != api.NodeReady {
			t.Fatalf("the cordoned node is %+v, %v", n, err)
		}
		cordoned := c.seen(victim, func(n api.Node) bool { return n.Cordoned && n.Status == api.NodeReady })
		c.within(10*time.Second, "all nodes see it cordoned", cordoned)
		c.noStarts(time.Minute, "after the cordon")

		c.submit(victim, service("api", 6))
		c.settle(20*time.Second, c.nodes...)
		c.scale(asked, "web", 8)
		c.settle(20*time.Second, c.nodes...)
		if c.coordinator(asked, "web") != victim || last(t, asked, "web.7").Auctioneer != victim.id {
			t.Errorf("%s held the auction of web.7; want %s, since a cordoned node still coordinates", last(t, asked, "web.7").AuctioneerName,
				victim.name)
		}
		sheet := last(t, asked, "api.0")
		if !slices.ContainsFunc(sheet.NotAsked, func(n api.NotAsked) bool { return n.Node == victim.id && n.Reason == "is cordoned" }) {
			t.Errorf("the nodes not asked for a bid are %+v, want %s, because it is cordoned", sheet.NotAsked, victim.name)
		}

		c.restart(victim)
		c.settle(time.Minute, c.nodes...)
		c.holds("after a restart", cordoned)
		if got := runs("web", victim); got != had || runs("api", victim) != 0 ||
			strings.Contains(fmt.Sprint(c.starts(begun)), "on "+victim.name) {
			t.Errorf("%s runs %d tasks of web and %d of api, want the %d tasks of web that it had; tasks started: %v", victim.name, got,
				runs("api", victim), had, c.starts(begun))
		}

		for _, n := range c.rest(victim) {
			c.did(n.agent.CordonNode(t.Context(), "self"))
		}
		c.submit(asked, service("late", 1))
		time.Sleep(time.Minute)
		if task, err := asked.agent.Task(t.Context(), "late.0"); err != nil || task.State != api.Pending ||
			!strings.Contains(task.Reason, "is cordoned") {
			t.Errorf("late.0 is %s: %q, %v; want it pending, since all nodes are cordoned", task.State, task.Reason, err)
		}
		if n, err := asked.agent.ResumeNode(t.Context(), victim.name); err != nil || n.Cordoned {
			t.Fatalf("the resumed node is %+v, %v", n, err)
		}
		c.within(5*time.Second, "the resumed node runs the task that waited", running(1, "late", victim))
	})
}

// Labels that a user sets override those from the node's start flags, also after a restart, until
// the user removes them. Tasks are spread over the zones that the labels name.
func TestClusterLabels(t *testing.T) {
	inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(20*time.Second, service("web", 1))
		victim := c.ownerOf("web.0")
		asked := c.rest(victim)[0]
		restart := func() {
			c.restart(victim)
			c.settle(time.Minute, c.nodes...)
		}
		sees := func(want map[string]string) {
			t.Helper()
			c.within(10*time.Second, fmt.Sprintf("all nodes see the labels %v", want), c.seen(victim, func(n api.Node) bool {
				return maps.Equal(n.Labels, want)
			}))
		}
		given := func(change api.LabelChange, want map[string]string) {
			t.Helper()
			if n, err := asked.agent.LabelNode(t.Context(), victim.name, change); err != nil || !maps.Equal(n.Labels, want) {
				t.Fatalf("after the change %v the labels are %v, %v; want %v", change, n.Labels, err, want)
			}
			sees(want)
		}
		victim.labels = map[string]string{"zone": "a", "rack": "r1"}
		restart()
		sees(victim.labels)
		c.did(asked.agent.LabelNode(t.Context(), "self", api.LabelChange{"zone": new("c")}))
		want := map[string]string{"zone": "b", "rack": "r1", "disk": "ssd"}
		given(api.LabelChange{"zone": new("b"), "disk": new("ssd"), "gone": nil}, want)
		restart()
		sees(want)
		c.scale(asked, "web", 2)
		c.settle(20*time.Second, c.nodes...)
		for _, bid := range last(t, asked, "web.1").Bids {
			if i := slices.IndexFunc(bid.Terms, func(one api.Term) bool { return one.Name == "zone" }); i < 0 ||
				bid.Terms[i].Value < 1 != (bid.Node == victim.id) {
				t.Errorf("%s bid %+v; want a lower bid only in the zone that already runs a task of the job", bid.NodeName, bid.Terms)
			}
		}

		victim.labels = map[string]string{"zone": "d"}
		restart()
		sees(map[string]string{"zone": "b", "disk": "ssd"})
		given(api.LabelChange{"zone": nil, "disk": nil}, victim.labels)
		victim.labels = nil
		restart()
		sees(nil)

		many := api.LabelChange{}
		for i := range api.MaxGivenLabels {
			many[fmt.Sprint("k", i)] = new("")
		}
		c.did(asked.agent.LabelNode(t.Context(), victim.name, many))
		for what, change := range map[string]api.LabelChange{
			"one label too many": {"z": new("")}, "too many labels": {"a": nil, "b": nil}, "an empty key": {" ": nil},
			"a value that is too long": {"k": new(strings.Repeat("x", 257))},
		} {
			if what == "too many labels" {
				maps.Copy(change, many)
			}
			if _, err := asked.agent.LabelNode(t.Context(), victim.name, change); api.CodeOf(err) != api.Invalid {
				t.Errorf("a change with %s: got %v, want %s", what, err, api.Invalid)
			}
		}
		c.kill(victim)
		c.within(time.Minute, "the dead node cannot be labelled", func() string {
			_, err := asked.agent.LabelNode(t.Context(), victim.name, api.LabelChange{"a": nil})
			if api.CodeOf(err) != api.NodeUnreachable || !strings.Contains(err.Error(), "it has to be back first") {
				return fmt.Sprint(err)
			}
			return ""
		})
	})
}
