package requests_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// Each node can describe the cluster, and can show what any other node has and sees.
func TestClusterInspect(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(30*time.Second, peertest.Service("web", 6))
		asked, other := c.Nodes[1], c.Nodes[2]
		got, err := asked.Agent.Cluster(t.Context())
		if err != nil || got.ID != c.Secret.ClusterID() ||
			got.Nodes != (api.NodeCount{Known: 3, Alive: 3}) || got.Jobs != 1 || !got.Ready ||
			!got.Synced ||
			got.Isolated || got.Profile != "lan" || got.Versions["test"] != 3 || len(got.Alarms) != 0 {
			t.Errorf("the cluster is %+v, %v", got, err)
		}
		want := other.Containers()
		list, err := asked.Agent.NodeContainers(t.Context(), other.Name)
		if err != nil || len(list) != len(want) || len(list) == 0 {
			t.Fatalf("%s has %d containers, %v, want %d", other.Name, len(list), err, len(want))
		}
		if h := list[0]; h.Node != other.ID || h.Job != "web" || h.State != "running" || h.Driver != "process" || h.ExitCode != nil ||
			h.StartedAt == nil || h.Ports == nil {
			t.Errorf("the first container is %+v", h)
		}
		c.Within(time.Minute, "both nodes have the same digest", func() string {
			mine, err1 := asked.Agent.NodeDigest(t.Context(), "self")
			theirs, err2 := asked.Agent.NodeDigest(t.Context(), other.Name)
			switch {
			case err1 != nil || err2 != nil || theirs.Node != other.ID || theirs.Records == 0:
				return fmt.Sprintf("%+v, %v, %v", theirs, err1, err2)
			case mine.Digest != theirs.Digest:
				return "the digests differ"
			}
			return ""
		})
		seen, err := asked.Agent.NodeView(t.Context(), other.Name)
		if err != nil || len(seen) != 3 || seen[1].Self || !seen[2].Self || seen[2].ID != other.ID || seen[0].Status != api.NodeReady {
			t.Errorf("%s sees %+v, %v", other.Name, seen, err)
		}
		other.Engine.Compose = []api.ComposeContainer{{Name: "shop-db-1", Project: "shop"}}
		compose, err := asked.Agent.NodeCompose(t.Context(), other.Name)
		if err != nil || len(compose) != 1 || compose[0].Name != "shop-db-1" {
			t.Errorf("docker compose has %+v on %s, %v", compose, other.Name, err)
		}
		compose, err = asked.Agent.NodeCompose(t.Context(), "self")
		if err != nil || compose == nil || len(compose) > 0 {
			t.Errorf("docker compose has %+v on %s, %v, want an empty list", compose, asked.Name, err)
		}
		c.Kill(other)
		c.Within(time.Minute, "the dead node is unreachable", peertest.Is(func() api.Code {
			_, err := asked.Agent.NodeDigest(t.Context(), other.Name)
			return api.CodeOf(err)
		}, api.NodeUnreachable))
		c.Refused(api.NodeNotFound)(asked.Agent.NodeContainers(t.Context(), "nobody"))
		other.Start()
		c.Settle(2*time.Minute, c.Nodes...)
	})
}

// A node that is asked to join a cluster says if it is a member already, and refuses if it belongs
// to another cluster or the request is invalid.
func TestClusterJoinAgain(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		ctx, n := t.Context(), c.Nodes[1]
		peers := []string{c.Nodes[0].Address()}
		got, err := n.Agent.JoinCluster(ctx, api.Joining{Token: c.Secret.Token(), Peers: peers})
		if err != nil || !got.Already || got.Cluster.Nodes.Known != 2 {
			t.Errorf("joining its own cluster: %+v, %v", got, err)
		}
		strange := api.Joining{Token: identity.NewSecret().Token(), Peers: peers}
		_, err = n.Agent.JoinCluster(ctx, strange)
		if want := "this node belongs to cluster " + c.Secret.ClusterID() + " (2 nodes, 0 jobs)"; api.CodeOf(err) != api.OtherCluster ||
			err.Error() != want {
			t.Errorf("joining another cluster: %v, want %s", err, want)
		}
		for _, bad := range []api.Joining{{Token: c.Secret.Token()[:30], Peers: peers},
			{Token: c.Secret.Token(), Peers: []string{"a b"}}, {}} {
			if _, err := n.Agent.JoinCluster(ctx, bad); api.CodeOf(err) != api.Invalid {
				t.Errorf("joining with %+v: got %v, want an error", bad, err)
			}
		}
	})
}

// A node that is alone can move to another cluster, unless it has ever had a job.
func TestClusterMove(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		ctx, n := t.Context(), c.Nodes[0]
		next := identity.NewSecret()
		strange := api.Joining{Token: next.Token(), Peers: []string{"10.0.0.9"}, Timeout: api.Duration(time.Second)}
		c.Refused(api.NotSupported)(n.Agent.JoinCluster(ctx, strange)) // without Config.Move
		n.Stop()
		move := func(_ context.Context, s identity.Secret, j api.Joining) (api.Joined, error) {
			if s != next || j.Within() != time.Second || len(j.Peers) != 1 {
				t.Errorf("Move was called for cluster %s with %+v", s.ClusterID(), j)
			}
			return api.Joined{Cluster: api.Cluster{ID: s.ClusterID()}}, nil
		}
		n.Configure = func(cfg *peer.Config) { cfg.Move = move }
		n.StartFresh()
		c.Settle(30*time.Second, n)
		if got, err := n.Agent.JoinCluster(ctx, strange); err != nil || got.Already || got.Cluster.ID != next.ClusterID() {
			t.Errorf("without a job: %+v, %v", got, err)
		}
		c.Submit(n, peertest.Service("web", 1))
		c.Refused(api.OtherCluster)(n.Agent.JoinCluster(ctx, strange))
		c.Did(n.Agent.Remove(ctx, "web", api.WriteOptions{}))
		c.Refused(api.OtherCluster)(n.Agent.JoinCluster(ctx, strange))
	})
}

// A user can name a node by its name, its id, its short id, or a prefix of its id that no other
// node shares.
func TestClusterNamesOfNodes(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		ask := c.Nodes[0].Agent
		for _, n := range c.Nodes {
			tail := string(n.ID)[8:]
			unique := 1
			for _, other := range c.Nodes {
				for other != n && strings.HasPrefix(string(other.ID)[8:], tail[:unique]) {
					unique++
				}
			}
			for _, name := range []string{n.Name, string(n.ID), n.ID.Short(), tail[:unique], tail[:6], string(n.ID)[:8] + tail[:unique]} {
				if got, err := ask.Node(t.Context(), name); err != nil || got.ID != n.ID {
					t.Errorf("%q: got %s, %v; want %s", name, got.ID, err, n.ID)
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
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		ask, dead := c.Nodes[0].Agent, c.Nodes[2]
		c.Crash(dead)
		c.Pass(10 * time.Second)
		c.Did(ask.RemoveNode(t.Context(), dead.Name, api.NodeRemoval{}))
		heir := c.Add(peertest.EightCPUs)
		heir.Configure = func(cfg *peer.Config) { cfg.Name = dead.Name }
		heir.Start()
		c.Within(time.Minute, "the name is that of the new node", peertest.NodeIs(c.Nodes[:1], dead.Name, func(n api.Node) bool {
			return n.ID == heir.ID
		}))
	})
}
