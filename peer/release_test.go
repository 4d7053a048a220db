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
)

// written changes the record of a job as a node of another release could, and waits until all nodes
// have it.
func (c *cluster) written(job string, edit func(record, spec map[string]any)) gossip.Record {
	c.t.Helper()
	n := c.nodes[0]
	r, _ := n.agent.State().Table.Get("j/" + job)
	var record map[string]any
	testkit.Must(c.t, json.Unmarshal(r.Value, &record))
	edit(record, record["spec"].(map[string]any))
	value, err := json.Marshal(record)
	testkit.Must(c.t, err)
	r.Value = value
	r.Stamp.Minor, r.Stamp.Writer = r.Stamp.Minor+1, string(c.nodes[1].id)+".future"
	testkit.Must(c.t, n.agent.State().Table.Put(c.t.Context(), r))
	c.within(10*time.Second, "all nodes have the record as it was written", onEach(c.nodes, func(n *node) string {
		if got, _ := n.agent.State().Table.Get(r.Key); !bytes.Equal(got.Value, r.Value) {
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
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(30*time.Second, service("web", 4))
		asked := c.nodes[2].agent
		fails := func(about string) {
			t.Helper()
			e := c.refused(api.NewerRelease)(asked.Scale(t.Context(), "web", 9, api.WriteOptions{}))
			if !strings.Contains(e.Detail, about) || !strings.Contains(e.Detail, "node n1 ") || e.Hint == "" {
				t.Errorf("got the error %v (%s), want one that names %s and the node that wrote it", e, e.Hint, about)
			}
			c.refused(api.NewerRelease)(asked.Stop(t.Context(), "web", api.WriteOptions{}))
			c.refused(api.NewerRelease)(asked.Restart(t.Context(), "web", api.WriteOptions{}))
			c.refused(api.NewerRelease)(asked.Put(t.Context(), service("web", 2), api.WriteOptions{}))
		}

		c.written("web", func(_, spec map[string]any) { spec["gpu"] = 1 })
		fails(`"gpu"`)
		c.noStarts(20*time.Second, "after a write with an unknown field")

		c.written("web", func(record, _ map[string]any) { record["template_hash"] = "of the future" })
		c.within(time.Minute, "all tasks have the template hash of the record", func() string {
			for _, n := range c.nodes {
				for _, h := range n.containers() {
					if h.Labels.TemplateHash != "of the future" {
						return n.name + " has " + h.Labels.Task().String() + " with template " + h.Labels.TemplateHash
					}
				}
			}
			return c.unsettled(c.nodes...)
		})
		c.noStarts(20*time.Second, "after a write with an unknown template hash")

		c.written("web", func(record, _ map[string]any) { record["format"] = 99 })
		fails("format 99")
		if _, err := asked.Job(t.Context(), "web"); err == nil {
			t.Error("got a job that cannot be read, want an error")
		}
		before := len(c.nodes[1].containers())
		c.restart(c.nodes[1]) // so that it does not remember the earlier version
		c.noStarts(2*time.Minute, "while no node can read the job")
		if got := len(c.nodes[1].containers()); got != before || got == 0 {
			t.Errorf("a node that cannot read the job runs %d of its containers, want the %d that it ran before", got, before)
		}
		for _, n := range c.nodes {
			if got := n.alarms(); got != "unreadable " {
				t.Errorf("%s raises the alarms %q, want unreadable", n.name, got)
			}
		}

		c.written("web", func(record, spec map[string]any) { delete(record, "format"); delete(spec, "gpu") })
		c.scale(c.nodes[1], "web", 6)
		c.settle(30*time.Second, c.nodes...)
		c.written("web", func(_, spec map[string]any) { spec["gpu"] = 1 })
		c.remove(c.nodes[2], "web")
		c.settle(30*time.Second, c.nodes...)
	})
}
