package peer_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
)

// Each node can describe the cluster, and can show what any other node has and sees.
func TestClusterInspect(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(30*time.Second, service("web", 6))
		asked, other := c.nodes[1], c.nodes[2]
		got, err := asked.agent.Cluster(t.Context())
		if err != nil || got.ID != c.secret.ClusterID() ||
			got.Nodes != (api.NodeCount{Known: 3, Alive: 3}) || got.Jobs != 1 || !got.Ready ||
			!got.Synced ||
			got.Isolated || got.Profile != "lan" || got.Versions["test"] != 3 || len(got.Alarms) != 0 {
			t.Errorf("the cluster is %+v, %v", got, err)
		}
		want := other.containers()
		list, err := asked.agent.NodeContainers(t.Context(), other.name)
		if err != nil || len(list) != len(want) || len(list) == 0 {
			t.Fatalf("%s has %d containers, %v, want %d", other.name, len(list), err, len(want))
		}
		if h := list[0]; h.Node != other.id || h.Job != "web" || h.State != "running" || h.Driver != "process" || h.ExitCode != nil ||
			h.StartedAt == nil || h.Ports == nil {
			t.Errorf("the first container is %+v", h)
		}
		c.within(time.Minute, "both nodes have the same digest", func() string {
			mine, err1 := asked.agent.NodeDigest(t.Context(), "self")
			theirs, err2 := asked.agent.NodeDigest(t.Context(), other.name)
			switch {
			case err1 != nil || err2 != nil || theirs.Node != other.id || theirs.Records == 0:
				return fmt.Sprintf("%+v, %v, %v", theirs, err1, err2)
			case mine.Digest != theirs.Digest:
				return "the digests differ"
			}
			return ""
		})
		seen, err := asked.agent.NodeView(t.Context(), other.name)
		if err != nil || len(seen) != 3 || seen[1].Self || !seen[2].Self || seen[2].ID != other.id || seen[0].Status != api.NodeReady {
			t.Errorf("%s sees %+v, %v", other.name, seen, err)
		}
		other.engine.Compose = []api.ComposeContainer{{Name: "shop-db-1", Project: "shop"}}
		compose, err := asked.agent.NodeCompose(t.Context(), other.name)
		if err != nil || len(compose) != 1 || compose[0].Name != "shop-db-1" {
			t.Errorf("docker compose has %+v on %s, %v", compose, other.name, err)
		}
		if compose, err = asked.agent.NodeCompose(t.Context(), "self"); err != nil || compose == nil || len(compose) > 0 {
			t.Errorf("docker compose has %+v on %s, %v, want an empty list", compose, asked.name, err)
		}
		c.kill(other)
		c.within(time.Minute, "the dead node is unreachable", is(func() api.Code {
			_, err := asked.agent.NodeDigest(t.Context(), other.name)
			return api.CodeOf(err)
		}, api.NodeUnreachable))
		c.refused(api.NodeNotFound)(asked.agent.NodeContainers(t.Context(), "nobody"))
		other.start(false)
		c.settle(2*time.Minute, c.nodes...)
	})
}

// A node that is asked to join a cluster says if it is a member already, and refuses if it belongs
// to another cluster or the request is invalid.
func TestClusterJoinAgain(t *testing.T) {
	inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
		ctx, n := t.Context(), c.nodes[1]
		peers := []string{c.nodes[0].address()}
		got, err := n.agent.JoinCluster(ctx, api.Joining{Token: c.secret.Token(), Peers: peers})
		if err != nil || !got.Already || got.Cluster.Nodes.Known != 2 {
			t.Errorf("joining its own cluster: %+v, %v", got, err)
		}
		strange := api.Joining{Token: identity.NewSecret().Token(), Peers: peers}
		_, err = n.agent.JoinCluster(ctx, strange)
		if want := "this node belongs to cluster " + c.secret.ClusterID() + " (2 nodes, 0 jobs)"; api.CodeOf(err) != api.OtherCluster ||
			err.Error() != want {
			t.Errorf("joining another cluster: %v, want %s", err, want)
		}
		for _, bad := range []api.Joining{{Token: c.secret.Token()[:30], Peers: peers},
			{Token: c.secret.Token(), Peers: []string{"a b"}}, {}} {
			if _, err := n.agent.JoinCluster(ctx, bad); api.CodeOf(err) != api.Invalid {
				t.Errorf("joining with %+v: got %v, want an error", bad, err)
			}
		}
	})
}

// A node that is alone can move to another cluster, unless it has ever had a job.
func TestClusterMove(t *testing.T) {
	inCluster(t, 1, eightCPUs, func(t *testing.T, c *cluster) {
		ctx, n := t.Context(), c.nodes[0]
		next := identity.NewSecret()
		strange := api.Joining{Token: next.Token(), Peers: []string{"10.0.0.9"}, Timeout: api.Duration(time.Second)}
		c.refused(api.NotSupported)(n.agent.JoinCluster(ctx, strange)) // without Config.Move
		n.stop()
		move := func(_ context.Context, s identity.Secret, j api.Joining) (api.Joined, error) {
			if s != next || j.Within() != time.Second || len(j.Peers) != 1 {
				t.Errorf("Move was called for cluster %s with %+v", s.ClusterID(), j)
			}
			return api.Joined{Cluster: api.Cluster{ID: s.ClusterID()}}, nil
		}
		n.flags = func(cfg *peer.Config) { cfg.Move = move }
		n.start(true)
		c.settle(30*time.Second, n)
		if got, err := n.agent.JoinCluster(ctx, strange); err != nil || got.Already || got.Cluster.ID != next.ClusterID() {
			t.Errorf("without a job: %+v, %v", got, err)
		}
		c.submit(n, service("web", 1))
		c.refused(api.OtherCluster)(n.agent.JoinCluster(ctx, strange))
		c.did(n.agent.Remove(ctx, "web", api.WriteOptions{}))
		c.refused(api.OtherCluster)(n.agent.JoinCluster(ctx, strange))
	})
}

// A user can name a node by its name, its id, its short id, or a prefix of its id that no other
// node shares.
func TestClusterNamesOfNodes(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		ask := c.nodes[0].agent
		for _, n := range c.nodes {
			tail := string(n.id)[8:]
			unique := 1
			for _, other := range c.nodes {
				for other != n && strings.HasPrefix(string(other.id)[8:], tail[:unique]) {
					unique++
				}
			}
			for _, name := range []string{n.name, string(n.id), n.id.Short(), tail[:unique], tail[:6], string(n.id)[:8] + tail[:unique]} {
				if got, err := ask.Node(t.Context(), name); err != nil || got.ID != n.id {
					t.Errorf("%q: got %s, %v; want %s", name, got.ID, err, n.id)
				}
			}
			if tasks, err := ask.Tasks(t.Context(), api.TaskFilter{Node: tail[:unique]}); err != nil || len(tasks) != 0 {
				t.Errorf("tasks of %q: got %v, %v", tail[:unique], tasks, err)
			}
		}
		for name, want := range map[string]api.Code{"": api.NodeNotFound, "12D3KooW": api.AmbiguousName, "n9": api.NodeNotFound,
			"-": api.NodeNotFound} {
			if _, err := ask.Node(t.Context(), name); api.CodeOf(err) != want {
				t.Errorf("%q: got %v, want %s", name, err, want)
			}
		}
	})
}

// A machine dies and is removed, and a new one gets its name.
func TestClusterNameOfARemovedNode(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		ask, dead := c.nodes[0].agent, c.nodes[2]
		c.crash(dead)
		c.pass(10 * time.Second)
		c.did(ask.RemoveNode(t.Context(), dead.name))
		heir := c.add(eightCPUs)
		heir.flags = func(cfg *peer.Config) { cfg.Name = dead.name }
		heir.start(false)
		c.within(time.Minute, "the name is that of the new node", nodeIs(c.nodes[:1], dead.name, func(n api.Node) bool {
			return n.ID == heir.id
		}))
	})
}
