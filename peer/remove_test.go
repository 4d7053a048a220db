package peer_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// A countingTransport notes each address that Serf dials.
type countingTransport struct {
	memberlist.Transport
	note func(addr string)
}

func (t countingTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	t.note(addr)
	return t.Transport.DialTimeout(addr, timeout)
}

// countCalls restarts the other nodes, and counts from then on how often they dial the gossip port of target.
func countCalls(c *peertest.Cluster, target *peertest.Node) *atomic.Int64 {
	calls, address := new(atomic.Int64), target.Address()
	note := func(addr string) {
		if addr == address {
			calls.Add(1)
		}
	}
	for _, n := range c.Rest(target) {
		n.Configure = func(cfg *peer.Config) {
			dial := cfg.Dial
			cfg.Transport = countingTransport{cfg.Transport, note}
			cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				note(addr)
				return dial(ctx, network, addr)
			}
		}
		n.Stop()
		n.Start()
		c.Settle(time.Minute, c.Nodes...)
	}
	return calls
}

// Nobody calls a removed node, although it is a seed of all: neither those that heard of the removal, nor one that was off
// meanwhile, nor any after a restart. It can still come back by itself, since two of four nodes cannot ban it.
func TestClusterDoesNotCallRemovedNode(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		dead, asked, off := c.Nodes[0], c.Nodes[1], c.Nodes[3]
		calls := countCalls(c, dead)
		during := func(d time.Duration) int64 {
			c.Pass(15 * time.Second)
			calls.Store(0)
			c.Pass(d)
			return calls.Load()
		}
		c.Crash(dead)
		if got := during(time.Minute); got == 0 {
			t.Fatal("nobody calls a dead member, so this test proves nothing")
		}
		off.Stop()
		c.Did(asked.Agent.RemoveNode(t.Context(), dead.Name, api.NodeRemoval{}))
		if got := during(2 * time.Minute); got != 0 {
			t.Errorf("got %d calls after the removal, want 0", got)
		}
		off.Start()
		if got := during(2 * time.Minute); got != 0 {
			t.Errorf("got %d calls after the return of a node that was off, want 0", got)
		}
		for _, n := range c.Rest(dead) {
			n.Stop()
		}
		calls.Store(0)
		for _, n := range c.Rest(dead) {
			n.Start()
		}
		c.Pass(2 * time.Minute)
		if calls.Load() != 0 {
			t.Errorf("got %d calls after all have restarted, want 0", calls.Load())
		}
		dead.Start()
		c.Settle(2*time.Minute, c.Nodes...)
	})
}

// Earlier releases kept removed nodes in the peer book, where they outlive the record of their removal.
func TestClusterForgetsNodeWithoutRecord(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		n.Stop()
		book := filepath.Join(n.DataDir, identity.Peers)
		testkit.Must(t, os.WriteFile(book, []byte(`{"version":1,"peers":{"gone":{"addr":"10.9.9.9:7071"}}}`), 0o600))
		n.Start()
		if n.Agent.State().Membership.BookEmpty() {
			t.Fatal("the book was not read, so this test proves nothing")
		}
		c.Pass(2 * time.Minute)
		if strings.Contains(testkit.Read(t, book), "10.9.9.9") {
			t.Errorf("got the book %s, want none with the node", testkit.Read(t, book))
		}
	})
}

// A member needs no token to call its cluster, and hears if nobody answers. A node that is alone needs one.
func TestClusterJoinWithoutToken(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		ctx, n, other := t.Context(), c.Nodes[0], c.Nodes[1]
		joining := api.Joining{Peers: []string{other.Address()}}
		if got, err := n.Agent.JoinCluster(ctx, joining); err != nil || !got.Already || got.Cluster.Nodes.Alive != 2 {
			t.Errorf("got %+v, %v, want a member of two", got, err)
		}
		c.Crash(other)
		c.Refused(api.JoinFailed, "cannot reach "+other.Address())(n.Agent.JoinCluster(ctx, joining))
		c.Pass(time.Minute)
		c.Did(n.Agent.RemoveNode(ctx, other.Name, api.NodeRemoval{}))
		c.Refused(api.Invalid, "requires a token")(n.Agent.JoinCluster(ctx, joining))
	})
}

// A machine is installed anew under its old name. The reasons of its tasks say how they go on there, before and after the
// earlier node is removed, and the name stands for the node that a request can mean.
func TestClusterMachineInstalledAnew(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		ctx, asked, old := t.Context(), c.Nodes[0], c.Nodes[2]
		asked.Stop()
		asked.Configure = func(cfg *peer.Config) {
			cfg.Rekey = func(identity.Secret) { t.Error("the cluster has got another secret") }
		}
		asked.Start()
		c.Settle(time.Minute, c.Nodes...)
		db, site := peertest.Database(1), peertest.Container("site", "nginx", 1)
		for _, j := range []*api.Job{&db, &site} {
			j.Labels, j.Constraints = map[string]string{api.LabelProject: "shop"}, []string{"node.id==" + string(old.ID)}
		}
		c.Run(30*time.Second, db, site)
		says := func(task, want string) {
			t.Helper()
			c.Says(task, func(t api.Task) bool { return strings.Contains(t.Reason, want) })
		}
		c.Crash(old)
		says("pg.0", "if you restore the data on another node, run: orch move pg.0 NODE")

		anew := c.Add(peertest.EightCPUs)
		anew.Configure = func(cfg *peer.Config) { cfg.Name = old.Name }
		anew.Start()
		says("pg.0", "restore the data there, then run: orch move pg.0 n2; then run on that node: orch deploy")
		says("site.0", "the name n2 now belongs to a new node")
		if got, err := asked.Agent.Node(ctx, "n2"); err != nil || got.ID != anew.ID {
			t.Errorf("the name stands for %s, %v, want the live node %s", got.ID, err, anew.ID)
		}
		c.Refused(api.AmbiguousName)(asked.Agent.Rotate(ctx, api.Rotation{Without: []string{"n2"}}))
		if got, err := asked.Agent.RemoveNode(ctx, "n2", api.NodeRemoval{}); err != nil || got.ID != old.ID {
			t.Fatalf("removed %s, %v, want the dead node %s", got.ID, err, old.ID)
		}
		c.Refused(api.NodeAlive)(asked.Agent.RemoveNode(ctx, "n2", api.NodeRemoval{}))
		says("pg.0", "has left the cluster; a new node is now named n2")
		says("site.0", "orch deploy")

		c.Refused(api.NotMovable)(asked.Agent.MoveTask(ctx, "pg.0", api.Moving{Node: "n2"})) // nobody has restored the directory
		c.Did(asked.Agent.MoveTask(ctx, "pg.0", api.Moving{Node: "n2", WithoutData: true}))
		c.Says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Node == anew.ID })
	})
}
