package requests_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// byAction counts the slots of a plan by action.
func byAction(job api.Job) map[string]int {
	out := map[string]int{}
	for _, s := range job.Plan.Slots {
		out[s.Action]++
	}
	return out
}

// A dry run says what would happen to each task, and where it would run or why it would not. It
// changes nothing.
func TestClusterPlan(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		ctx, before := t.Context(), c.Nodes[0].Agent.State().Table.Digest()
		check := func(what string, job api.Job, create bool, action string, want map[string]int) api.Job {
			t.Helper()
			got, err := c.Nodes[1].Agent.Plan(ctx, job, create, api.WriteOptions{})
			if err != nil {
				t.Fatalf("%s: %v", what, err)
			}
			if got.Plan.Action != action || fmt.Sprint(byAction(got)) != fmt.Sprint(want) {
				t.Errorf("%s: got %s %v, want %s %v: %+v", what, got.Plan.Action, byAction(got), action, want, got.Plan.Slots)
			}
			return got
		}
		first := check("a new job", peertest.Service("web", 6), true, "create", map[string]int{"create": 6})
		on := map[string]int{}
		for _, s := range first.Plan.Slots {
			on[s.NodeName]++
			if s.Score <= 0 || s.Reason != "" || s.Node == "" {
				t.Errorf("a slot that fits: got %+v, want a node and a score", s)
			}
		}
		if len(on) != 3 || first.ETag != "" {
			t.Errorf("the tasks are spread over %v, with ETag %q; want three nodes and no ETag", on, first.ETag)
		}
		if none := check("a job of no tasks", peertest.Service("none", 0), true, "create", map[string]int{}); none.Plan.Slots == nil {
			t.Error("a job of no tasks: got no list of slots, want an empty one")
		}
		big := peertest.Service("big", 4) // each task fills a node
		big.Resources = peertest.EightCPUs
		for i, s := range check("a job that does not fit", big, true, "create", map[string]int{"create": 4}).Plan.Slots {
			if (s.Node == "") != (i == 3) || (s.Reason == "") != (i < 3) {
				t.Errorf("slot %d: got %+v, want no room for the last", i, s)
			}
		}
		c.NoStarts(time.Minute, "after dry runs")
		if got := c.Nodes[2].Agent.State().Table.Digest(); got != before {
			t.Error("a dry run changed the table")
		}

		web := c.Submit(c.Nodes[0], peertest.Service("web", 4))
		c.Settle(10*time.Second, c.Nodes...)
		calm := c.Now()
		if got := check("an unchanged job", web, false, "unchanged", map[string]int{"keep": 4}); got.ETag != web.ETag {
			t.Errorf("got ETag %s, want the job's ETag %s", got.ETag, web.ETag)
		}
		more := web
		more.Replicas = 5
		check("one more", more, false, "update", map[string]int{"keep": 4, "create": 1})
		more.Replicas = 1
		check("three less", more, false, "update", map[string]int{"keep": 1, "stop": 3})
		more.Env = map[string]string{"V": "2"}
		moved := check("another environment", more, false, "update", map[string]int{"move": 1, "stop": 3})
		if s := moved.Plan.Slots[3]; s.From == "" || s.Node == "" || s.Reason != "the job has changed; the old task stops first" {
			t.Errorf("a slot that is replaced: got %+v", s)
		}
		more.Type = api.BatchJob
		check("another type", more, false, "replace", map[string]int{"create": 1, "stop": 4})
		c.Refused(api.JobExists)(c.Nodes[1].Agent.Plan(ctx, more, true, api.WriteOptions{}))
		c.Refused(api.Stale)(c.Nodes[1].Agent.Plan(ctx, more, false, api.WriteOptions{IfMatch: "9-x"}))
		c.WantStarts(calm, 0, "during dry runs")
		c.Settle(10*time.Second, c.Nodes...)
	})
}

// A node lists the versions of a job that it has seen. If both sides of a partition changed the
// job, the list also has the version that lost.
func TestClusterHistory(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		ctx := t.Context()
		history := func(n *peertest.Node) []api.Generation {
			t.Helper()
			list, err := n.Agent.History(ctx, "web")
			testkit.Must(t, err)
			return list
		}
		first := c.Submit(c.Nodes[0], peertest.Service("web", 2))
		c.Settle(10*time.Second, c.Nodes...)
		c.Scale(c.Nodes[1], "web", 3)
		left, right := c.CutOff(2)
		a, b := peertest.Service("web", 3), peertest.Service("web", 3)
		a.Env["SIDE"], b.Env["SIDE"] = "left", "right"
		sides := map[string]*peertest.Node{
			c.Put(left[0], a, api.WriteOptions{}).Job.ETag: left[1], c.Put(right[0], b, api.WriteOptions{}).Job.ETag: right[1],
		}
		time.Sleep(10 * time.Second)
		c.Heal()
		c.Settle(2*time.Minute, c.Nodes...)
		won := history(c.Nodes[4])[0]
		delete(sides, won.ETag)
		for lost, n := range sides {
			list := history(n)
			var states []string
			for _, g := range list {
				states = append(states, fmt.Sprint(g.Generation, " ", g.State, " ", g.Changed))
			}
			slices.Sort(states)
			want := []string{"1 replaced []", "2 replaced [replicas]", "3 current [env]", "3 void [env]"}
			if !slices.Equal(states, want) || list[0].WriterName == "" || list[3].ETag != first.ETag {
				t.Errorf("got %q, want %q: %+v", states, want, list)
			}
			got, err := n.Agent.Generation(ctx, "web", lost)
			if err != nil || got.ETag != lost || len(got.Env) != 1 {
				t.Errorf("the version that lost: got %+v, %v", got, err)
			}
			got, err = n.Agent.Generation(ctx, "web", "3")
			if err != nil || got.ETag != won.ETag {
				t.Errorf("generation 3: got %s, %v, want %s", got.ETag, err, won.ETag)
			}
		}
		if got, err := c.Nodes[3].Agent.Generation(ctx, "web", "1"); err != nil || got.Replicas != 2 {
			t.Errorf("generation 1: got %+v, %v", got, err)
		}
		c.Refused(api.JobNotFound)(c.Nodes[3].Agent.Generation(ctx, "web", "77"))

		// A node that restarts still knows what it has seen.
		seen := history(c.Nodes[4])
		c.Kill(c.Nodes[4])
		time.Sleep(time.Minute)
		c.Nodes[4].Start()
		c.Settle(2*time.Minute, c.Nodes...)
		if list := history(c.Nodes[4]); !slices.EqualFunc(list, seen,
			func(a, b api.Generation) bool { return a.ETag == b.ETag && a.State == b.State }) {
			t.Errorf("after the node returned: got %+v, want %+v", list, seen)
		}

		// Only the last versions are kept.
		for i := range 60 {
			c.Scale(c.Nodes[0], "web", i%2)
			time.Sleep(10 * time.Millisecond)
		}
		if got := len(history(c.Nodes[1])); got != 17 {
			t.Errorf("%d versions are kept, want 17", got)
		}
		c.Settle(time.Minute, c.Nodes...)
	})
}
