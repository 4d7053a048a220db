package peer_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// written changes the record of a job as a node of another release could, and waits until all nodes
// have it.
func written(c *peertest.Cluster, job string, edit func(record, spec map[string]any)) gossip.Record {
	c.T.Helper()
	n := c.Nodes[0]
	r, _ := n.Agent.State().Table.Get("j/" + job)
	var record map[string]any
	testkit.Must(c.T, json.Unmarshal(r.Value, &record))
	edit(record, record["spec"].(map[string]any))
	value, err := json.Marshal(record)
	testkit.Must(c.T, err)
	r.Value = value
	r.Stamp.Minor, r.Stamp.Writer = r.Stamp.Minor+1, string(c.Nodes[1].ID)+".future"
	testkit.Must(c.T, n.Agent.State().Table.Put(c.T.Context(), r))
	c.Within(10*time.Second, "all nodes have the record as it was written", peertest.OnEach(c.Nodes, func(n *peertest.Node) string {
		if got, _ := n.Agent.State().Table.Get(r.Key); !bytes.Equal(got.Value, r.Value) {
			return "it has " + string(got.Value)
		}
		return ""
	}))
	return r
}

// During an upgrade, nodes find records of a later release. They keep fields of a job that they do
// not know, and refuse changes that would lose them. If they cannot read a job at all, they leave
// its tasks alone.
func TestClusterOfOneReleaseMeetsTheNext(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(30*time.Second, peertest.Service("web", 4))
		asked := c.Nodes[2].Agent
		fails := func(about string) {
			t.Helper()
			e := c.Refused(api.NewerRelease)(asked.Scale(t.Context(), "web", 9, api.WriteOptions{}))
			if !strings.Contains(e.Detail, about) || !strings.Contains(e.Detail, "written by node n1") || e.Hint == "" {
				t.Errorf("got the error %v (%s), want one that names %s and the node that wrote it", e, e.Hint, about)
			}
			c.Refused(api.NewerRelease)(asked.Stop(t.Context(), "web", api.WriteOptions{}))
			c.Refused(api.NewerRelease)(asked.Restart(t.Context(), "web", api.WriteOptions{}))
			c.Refused(api.NewerRelease)(asked.Put(t.Context(), peertest.Service("web", 2), api.WriteOptions{}))
		}

		written(c, "web", func(_, spec map[string]any) { spec["gpu"] = 1 })
		fails(`"gpu"`)
		c.NoStarts(20*time.Second, "after a write with an unknown field")

		written(c, "web", func(record, _ map[string]any) { record["template_hash"] = "of the future" })
		c.Within(time.Minute, "all tasks have the template hash of the record", func() string {
			for _, n := range c.Nodes {
				for _, h := range n.Containers() {
					if h.Labels.TemplateHash != "of the future" {
						return n.Name + " has " + h.Labels.Task().String() + " with template " + h.Labels.TemplateHash
					}
				}
			}
			return c.Unsettled(c.Nodes...)
		})
		c.NoStarts(20*time.Second, "after a write with an unknown template hash")

		written(c, "web", func(record, _ map[string]any) { record["format"] = 99 })
		fails("format 99")
		if _, err := asked.Job(t.Context(), "web"); err == nil {
			t.Error("got a job that cannot be read, want an error")
		}
		before := len(c.Nodes[1].Containers())
		c.Restart(c.Nodes[1]) // so that it does not remember the earlier version
		c.NoStarts(2*time.Minute, "while no node can read the job")
		if got := len(c.Nodes[1].Containers()); got != before || got == 0 {
			t.Errorf("a node that cannot read the job runs %d of its containers, want the %d that it ran before", got, before)
		}
		for _, n := range c.Nodes {
			if got := n.Alarms(); got != "unreadable " {
				t.Errorf("%s raises the alarms %q, want unreadable", n.Name, got)
			}
		}

		written(c, "web", func(record, spec map[string]any) { delete(record, "format"); delete(spec, "gpu") })
		c.Scale(c.Nodes[1], "web", 6)
		c.Settle(30*time.Second, c.Nodes...)
		written(c, "web", func(_, spec map[string]any) { spec["gpu"] = 1 })
		c.RemoveJob(c.Nodes[2], "web")
		c.Settle(30*time.Second, c.Nodes...)
	})
}
