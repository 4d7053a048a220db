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
func (c *cluster) countCalls(target *node) *atomic.Int64 {
	calls, address := new(atomic.Int64), target.address()
	note := func(addr string) {
		if addr == address {
			calls.Add(1)
		}
	}
	for _, n := range c.rest(target) {
		n.flags = func(cfg *peer.Config) {
			dial := cfg.Dial
			cfg.Transport = countingTransport{cfg.Transport, note}
			cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				note(addr)
				return dial(ctx, network, addr)
			}
		}
		n.stop()
		n.start(false)
		c.settle(time.Minute, c.nodes...)
	}
	return calls
}

// Nobody calls a removed node, although it is a seed of all: neither those that heard of the removal, nor one that was off
// meanwhile, nor any after a restart. It can still come back by itself.
func TestClusterDoesNotCallRemovedNode(t *testing.T) {
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		dead, asked, off := c.nodes[0], c.nodes[1], c.nodes[3]
		calls := c.countCalls(dead)
		during := func(d time.Duration) int64 {
			c.pass(15 * time.Second)
			calls.Store(0)
			c.pass(d)
			return calls.Load()
		}
		c.crash(dead)
		if got := during(time.Minute); got == 0 {
			t.Fatal("nobody calls a dead member, so this test proves nothing")
		}
		off.stop()
		c.did(asked.agent.RemoveNode(t.Context(), dead.name))
		if got := during(2 * time.Minute); got != 0 {
			t.Errorf("got %d calls after the removal, want 0", got)
		}
		off.start(false)
		if got := during(2 * time.Minute); got != 0 {
			t.Errorf("got %d calls after the return of a node that was off, want 0", got)
		}
		for _, n := range c.rest(dead) {
			n.stop()
		}
		calls.Store(0)
		for _, n := range c.rest(dead) {
			n.start(false)
		}
		if c.pass(2 * time.Minute); calls.Load() != 0 {
			t.Errorf("got %d calls after all have restarted, want 0", calls.Load())
		}
		dead.start(false)
		c.settle(2*time.Minute, c.nodes...)
	})
}

// Earlier releases kept removed nodes in the peer book, where they outlive the record of their removal.
func TestClusterForgetsNodeWithoutRecord(t *testing.T) {
	inCluster(t, 1, eightCPUs, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		n.stop()
		book := filepath.Join(n.path, identity.Peers)
		testkit.Must(t, os.WriteFile(book, []byte(`{"version":1,"peers":{"gone":{"addr":"10.9.9.9:7071"}}}`), 0o600))
		n.start(false)
		if n.agent.State().Membership.BookEmpty() {
			t.Fatal("the book was not read, so this test proves nothing")
		}
		if c.pass(2 * time.Minute); strings.Contains(testkit.Read(t, book), "10.9.9.9") {
			t.Errorf("got the book %s, want none with the node", testkit.Read(t, book))
		}
	})
}

// A member needs no token to call its cluster, and hears if nobody answers. A node that is alone needs one.
func TestClusterJoinWithoutToken(t *testing.T) {
	inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
		ctx, n, other := t.Context(), c.nodes[0], c.nodes[1]
		joining := api.Joining{Peers: []string{other.address()}}
		if got, err := n.agent.JoinCluster(ctx, joining); err != nil || !got.Already || got.Cluster.Nodes.Alive != 2 {
			t.Errorf("got %+v, %v, want a member of two", got, err)
		}
		c.crash(other)
		c.refused(api.JoinFailed, "cannot reach "+other.address())(n.agent.JoinCluster(ctx, joining))
		c.pass(time.Minute)
		c.did(n.agent.RemoveNode(ctx, other.name))
		c.refused(api.Invalid, "needs a token")(n.agent.JoinCluster(ctx, joining))
	})
}

// A machine is installed anew under its old name. The reasons of its tasks say how they go on there, before and after the
// earlier node is removed, and the name stands for the node that a request can mean.
func TestClusterMachineInstalledAnew(t *testing.T) {
	inClusterOf(t, "docker", 3, eightCPUs, func(t *testing.T, c *cluster) {
		ctx, asked, old := t.Context(), c.nodes[0], c.nodes[2]
		asked.stop()
		asked.flags = func(cfg *peer.Config) {
			cfg.Rekey = func(identity.Secret) { t.Error("the cluster has got another secret") }
		}
		asked.start(false)
		c.settle(time.Minute, c.nodes...)
		db, site := database(1), container("site", "nginx", 1)
		for _, j := range []*api.Job{&db, &site} {
			j.Labels, j.Constraints = map[string]string{api.LabelProject: "shop"}, []string{"node.id==" + string(old.id)}
		}
		c.run(30*time.Second, db, site)
		says := func(task, want string) {
			t.Helper()
			c.says(task, func(t api.Task) bool { return strings.Contains(t.Reason, want) })
		}
		c.crash(old)
		says("pg.0", "orch move pg.0 NODE starts it with them")

		anew := c.add(eightCPUs)
		anew.flags = func(cfg *peer.Config) { cfg.Name = old.name }
		anew.start(false)
		says("pg.0", "orch move pg.0 n2 starts it with them, and then run orch deploy there")
		says("site.0", "another node is called n2 now")
		if got, err := asked.agent.Node(ctx, "n2"); err != nil || got.ID != anew.id {
			t.Errorf("the name stands for %s, %v, want the live node %s", got.ID, err, anew.id)
		}
		c.refused(api.AmbiguousName)(asked.agent.Rotate(ctx, api.Rotation{Without: []string{"n2"}}))
		if got, err := asked.agent.RemoveNode(ctx, "n2"); err != nil || got.ID != old.id {
			t.Fatalf("removed %s, %v, want the dead node %s", got.ID, err, old.id)
		}
		c.refused(api.NodeAlive)(asked.agent.RemoveNode(ctx, "n2"))
		says("pg.0", "has left the cluster; another node is called n2 now")
		says("site.0", "orch deploy")

		c.did(asked.agent.MoveTask(ctx, "pg.0", api.Moving{Node: "n2"}))
		c.says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Node == anew.id })
	})
}
