package requests_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// A cordoned node gets no new tasks, but keeps those it has and still coordinates its jobs, also
// after a restart. After a resume it takes tasks that wait for room.
func TestClusterCordon(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(20*time.Second, peertest.Service("web", 6))
		victim := c.Coordinator(c.Nodes[0], "web")
		asked := c.Rest(victim)[0]
		had, begun := peertest.Runs("web", victim), c.Now()
		if n, err := asked.Agent.CordonNode(t.Context(), victim.Name); err != nil || !n.Cordoned || n.Status != api.NodeReady {
			t.Fatalf("the cordoned node is %+v, %v", n, err)
		}
		cordoned := c.Seen(victim, func(n api.Node) bool { return n.Cordoned && n.Status == api.NodeReady })
		c.Within(10*time.Second, "all nodes see it cordoned", cordoned)
		c.NoStarts(time.Minute, "after the cordon")

		c.Submit(victim, peertest.Service("api", 6))
		c.Settle(20*time.Second, c.Nodes...)
		c.Scale(asked, "web", 8)
		c.Settle(20*time.Second, c.Nodes...)
		if c.Coordinator(asked, "web") != victim || peertest.LastAuction(t, asked, "web.7").Auctioneer != victim.ID {
			t.Errorf("%s held the auction of web.7; want %s, since a cordoned node still coordinates",
				peertest.LastAuction(t, asked, "web.7").AuctioneerName,
				victim.Name)
		}
		sheet := peertest.LastAuction(t, asked, "api.0")
		if !slices.ContainsFunc(sheet.NotAsked, func(n api.NotAsked) bool { return n.Node == victim.ID && n.Reason == "is cordoned" }) {
			t.Errorf("the nodes not asked for a bid are %+v, want %s, because it is cordoned", sheet.NotAsked, victim.Name)
		}

		c.Restart(victim)
		c.Settle(time.Minute, c.Nodes...)
		c.Holds("after a restart", cordoned)
		if got := peertest.Runs("web", victim); got != had || peertest.Runs("api", victim) != 0 ||
			strings.Contains(fmt.Sprint(c.Starts(begun)), "on "+victim.Name) {
			t.Errorf("%s runs %d tasks of web and %d of api, want the %d tasks of web that it had; tasks started: %v", victim.Name, got,
				peertest.Runs("api", victim), had, c.Starts(begun))
		}

		for _, n := range c.Rest(victim) {
			c.Did(n.Agent.CordonNode(t.Context(), "self"))
		}
		c.Submit(asked, peertest.Service("late", 1))
		time.Sleep(time.Minute)
		if task, err := asked.Agent.Task(t.Context(), "late.0"); err != nil || task.State != api.Pending ||
			!strings.Contains(task.Reason, "is cordoned") {
			t.Errorf("late.0 is %s: %q, %v; want it pending, since all nodes are cordoned", task.State, task.Reason, err)
		}
		if n, err := asked.Agent.ResumeNode(t.Context(), victim.Name); err != nil || n.Cordoned {
			t.Fatalf("the resumed node is %+v, %v", n, err)
		}
		c.Within(5*time.Second, "the resumed node runs the task that waited", peertest.Running(1, "late", victim))
	})
}

// Labels that a user sets override those from the node's start flags, also after a restart, until
// the user removes them. Tasks are spread over the zones that the labels name.
func TestClusterLabels(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(20*time.Second, peertest.Service("web", 1))
		victim := c.OwnerOf("web.0")
		asked := c.Rest(victim)[0]
		restart := func() {
			c.Restart(victim)
			c.Settle(time.Minute, c.Nodes...)
		}
		sees := func(want map[string]string) {
			t.Helper()
			c.Within(10*time.Second, fmt.Sprintf("all nodes see the labels %v", want), c.Seen(victim, func(n api.Node) bool {
				return maps.Equal(n.Labels, want)
			}))
		}
		given := func(change api.LabelChange, want map[string]string) {
			t.Helper()
			if n, err := asked.Agent.LabelNode(t.Context(), victim.Name, change); err != nil || !maps.Equal(n.Labels, want) {
				t.Fatalf("after the change %v the labels are %v, %v; want %v", change, n.Labels, err, want)
			}
			sees(want)
		}
		victim.Labels = map[string]string{"zone": "a", "rack": "r1"}
		restart()
		sees(victim.Labels)
		c.Did(asked.Agent.LabelNode(t.Context(), "self", api.LabelChange{"zone": new("c")}))
		want := map[string]string{"zone": "b", "rack": "r1", "disk": "ssd"}
		given(api.LabelChange{"zone": new("b"), "disk": new("ssd"), "gone": nil}, want)
		restart()
		sees(want)
		c.Scale(asked, "web", 2)
		c.Settle(20*time.Second, c.Nodes...)
		for _, bid := range peertest.LastAuction(t, asked, "web.1").Bids {
			if i := slices.IndexFunc(bid.Terms, func(one api.Term) bool { return one.Name == "zone" }); i < 0 ||
				bid.Terms[i].Value < 1 != (bid.Node == victim.ID) {
				t.Errorf("%s bid %+v; want a lower bid only in the zone that already runs a task of the job", bid.NodeName, bid.Terms)
			}
		}

		victim.Labels = map[string]string{"zone": "d"}
		restart()
		sees(map[string]string{"zone": "b", "disk": "ssd"})
		given(api.LabelChange{"zone": nil, "disk": nil}, victim.Labels)
		victim.Labels = nil
		restart()
		sees(nil)

		many := api.LabelChange{}
		for i := range api.MaxGivenLabels {
			many[fmt.Sprint("k", i)] = new("")
		}
		c.Did(asked.Agent.LabelNode(t.Context(), victim.Name, many))
		for what, change := range map[string]api.LabelChange{
			"one label too many": {"z": new("")}, "too many labels": {"a": nil, "b": nil}, "an empty key": {" ": nil},
			"a value that is too long": {"k": new(strings.Repeat("x", 257))},
		} {
			if what == "too many labels" {
				maps.Copy(change, many)
			}
			if _, err := asked.Agent.LabelNode(t.Context(), victim.Name, change); api.CodeOf(err) != api.Invalid {
				t.Errorf("a change with %s: got %v, want %s", what, err, api.Invalid)
			}
		}
		c.Kill(victim)
		c.Within(time.Minute, "the dead node cannot be labelled", func() string {
			_, err := asked.Agent.LabelNode(t.Context(), victim.Name, api.LabelChange{"a": nil})
			if api.CodeOf(err) != api.NodeUnreachable || !strings.Contains(err.Error(), "bring the node back online first") {
				return fmt.Sprint(err)
			}
			return ""
		})
	})
}
