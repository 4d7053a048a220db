package peer_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// TestArchivedJob checks that users cannot tell whether a node has archived a removed job.
func TestArchivedJob(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		ctx, node := t.Context(), c.Nodes[0]
		agent := node.Agent
		web := peertest.Service("web", 2)
		web.Env = map[string]string{"MODE": "old"}
		first := c.Put(node, web, api.WriteOptions{Key: "create"}).Job
		c.Settle(time.Minute, c.Nodes...)
		c.Did(agent.Remove(ctx, "web", api.WriteOptions{Key: "remove"}))
		time.Sleep(time.Minute)

		show := func(result any, err error) string {
			text, failed := json.Marshal([]any{result, err})
			testkit.Must(t, failed)
			return string(text)
		}
		responses := func() map[string]string {
			return map[string]string{
				"all tasks":         show(agent.Tasks(ctx, api.TaskFilter{All: true})),
				"the job's tasks":   show(agent.Tasks(ctx, api.TaskFilter{Job: "web", All: true})),
				"one task":          show(agent.Task(ctx, "web.1")),
				"its auction":       show(agent.Auction(ctx, "web.1", 0)),
				"the history":       show(agent.History(ctx, "web")),
				"a retried removal": show(agent.Remove(ctx, "web", api.WriteOptions{Key: "remove"})),
				"a reused key":      show(agent.Submit(ctx, peertest.Service("other", 1), api.WriteOptions{Key: "create"})),
			}
		}

		want := responses()
		time.Sleep(5 * time.Minute)
		if !agent.State().View().Index.IsArchived("web") {
			t.Fatal("got a decoded job after six minutes, want an archived one")
		}
		for what, got := range responses() {
			if got != want[what] {
				t.Errorf("%s: got %s, want %s", what, got, want[what])
			}
		}

		// A new job of that name can return to a version of the removed one.
		c.Run(time.Minute, peertest.Service("web", 1))
		old, err := agent.Generation(ctx, "web", first.ETag)
		if err != nil || len(old.Differs(first)) > 0 {
			t.Errorf("got the old version %+v (%v), want %+v", old, err, first)
		}
	})
}
