package peer_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/peer/state"
)

// removeNode has one node remove another, and reports whether the response says that this bans it.
func removeNode(c *peertest.Cluster, asked, target *peertest.Node) (bans bool) {
	c.T.Helper()
	removed, err := asked.Agent.RemoveNode(c.T.Context(), target.Name, api.NodeRemoval{})
	testkit.Must(c.T, err)

	i := slices.IndexFunc(removed.Warnings, func(w api.Warning) bool { return w.Code == api.WarnNotBanned })
	if i >= 0 && !strings.Contains(removed.Warnings[i].Hint, "orch token rotate") {
		c.T.Errorf("got the warning %+v, want one that names orch token rotate", removed.Warnings[i])
	}
	if got := asked.Agent.State().IsBanned(target.ID); got != (i < 0) {
		c.T.Errorf("%s is banned: got %v, with the warnings %+v", target.Name, got, removed.Warnings)
	}
	return i < 0
}

func wantRemoval(c *peertest.Cluster, asked, target *peertest.Node, bans bool) {
	c.T.Helper()
	if got := removeNode(c, asked, target); got != bans {
		c.T.Fatalf("the removal of %s at %s bans: got %v, want %v", target.Name, asked.Name, got, bans)
	}
}

// isOut is met when each of the nodes says that it was removed, and has neither connections nor running tasks.
func isOut(nodes ...*peertest.Node) func() string {
	return peertest.OnEach(nodes, func(n *peertest.Node) string {
		err := n.Agent.Ready(n.Cluster.T.Context())
		switch {
		case err == nil || !strings.Contains(err.Error(), "was removed") || !strings.Contains(err.Error(), "orch join"):
			return fmt.Sprintf("its readiness is %v", err)
		case !strings.Contains(n.Alarms(), api.AlarmRemoved):
			return "its alarms are " + n.Alarms()
		case len(n.Agent.Host.Network().Conns()) > 0:
			return "it has connections"
		}
		return peertest.Running(0, "web", n)()
	})
}

func knowsSecret(n *peertest.Node) bool {
	_, found := n.Agent.State().Table.Get(record.SecretPrefix + "password")
	return found
}

func wantNoSecret(c *peertest.Cluster, n *peertest.Node) {
	c.T.Helper()
	if knowsSecret(n) {
		c.T.Fatalf("%s has received a secret after its removal", n.Name)
	}
}

// writeAt writes records at a node, without waiting for other nodes.
func writeAt(n *peertest.Node, next state.NextRecords) {
	var records []gossip.Record
	var err error
	n.Agent.State().Read(func(c *core.Core) { records, err = next(c, time.Now()) })
	if err == nil {
		_, err = n.Agent.State().Table.Post(0, records...)
	}
	if err != nil {
		n.Cluster.T.Error(err)
	}
}

func removalOf(n *peertest.Node) state.NextRecords {
	return func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Membership.RemoveRecords(c.World(now), core.BanRequest{Target: n.ID})
	}
}

// sleepAWeek stops all agents for a week, starts them again, and waits until they have dropped the tombstone of the removed node.
func sleepAWeek(c *peertest.Cluster, witness, removed *peertest.Node) {
	c.T.Helper()
	c.Retention = gossip.DefaultRetention // tells the checks that records may expire
	live := c.Live()
	for _, n := range live {
		n.Stop()
	}
	time.Sleep(8 * 24 * time.Hour)
	for _, n := range live {
		n.Start()
	}

	c.Pass(5 * time.Minute)
	if _, found := witness.Agent.State().Table.Get(record.MemberKey(removed.ID)); found {
		c.T.Fatal("the tombstone is still there, so this test proves nothing")
	}
}

func TestClusterRemovedNodeStaysOutForAWeek(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		ctx, asked, gone := t.Context(), c.Nodes[0], c.Nodes[2]
		c.Run(time.Minute, peertest.Service("web", 3))
		c.Kill(gone)
		c.Settle(time.Minute, c.Rest(gone)...)
		wantRemoval(c, asked, gone, true)
		sleepAWeek(c, asked, gone)
		c.Did(asked.Agent.SetSecret(ctx, "password", []byte("new"), api.SecretOptions{}))
		c.Pass(time.Second)

		// Each start has seeds, as with --join in the unit.
		for range 2 {
			gone.Start()
			c.Within(10*time.Second, "the node learns of its removal", isOut(gone))
			c.Pass(time.Minute)
			c.Holds("the node stays out", isOut(gone))
			wantNoSecret(c, gone)
			c.Settle(time.Second, c.Rest(gone)...)
			c.Refused(api.NotReady, "was removed")(gone.Agent.RemoveNode(ctx, asked.Name, api.NodeRemoval{}))
			gone.Stop()
		}

		// A join that fails changes nothing.
		c.Split([]*peertest.Node{gone})
		gone.Start()
		c.Refused(api.JoinFailed)(gone.Agent.JoinCluster(ctx, api.Joining{Peers: []string{asked.Address()}}))
		c.Refused(api.JoinFailed)(gone.Agent.JoinCluster(ctx, api.Joining{Peers: []string{asked.Address()}, Token: c.Secret.Token()}))
		c.Heal()
		c.Pass(time.Minute)
		c.Holds("the node stays out", isOut(gone))

		if joined := gone.Join(asked); joined.Already || !knowsSecret(gone) {
			t.Errorf("got %+v, and the secret: %v; want a new member with the secret", joined, knowsSecret(gone))
		}
		c.Settle(time.Minute, c.Nodes...)
		c.Restart(c.Nodes...)
		c.Settle(time.Minute, c.Nodes...)

		// The readmission does not outlast the next removal.
		c.Kill(gone)
		c.Settle(time.Minute, c.Rest(gone)...)
		wantRemoval(c, asked, gone, true)
		gone.Start()
		c.Within(10*time.Second, "the node learns of its removal", isOut(gone))

		testkit.Must(t, gone.Agent.Leave(ctx, false))
		c.AwaitLeft(time.Minute, gone)
	})
}

// The user runs orch join on a node that is cut off, and has not heard of its removal.
func TestClusterJoinReadmitsNodeThatDoesNotKnow(t *testing.T) {
	for _, hasToken := range []bool{false, true} {
		t.Run(fmt.Sprint("token=", hasToken), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				c.Run(time.Minute, peertest.Service("web", 3))
				cut, rest := c.CutOff(1)
				wantRemoval(c, rest[0], cut[0], true)
				c.Heal()

				joining := api.Joining{Peers: []string{rest[1].Address()}}
				if hasToken {
					joining.Token = c.Secret.Token()
				}
				if joined, err := cut[0].Agent.JoinCluster(t.Context(), joining); err != nil || joined.Already {
					t.Fatalf("got %+v, %v, want a new member", joined, err)
				}
				c.Settle(2*time.Minute, c.Nodes...)
			})
		})
	}
}

// Both sides of a partition remove each other, the minority over a week and with the help of new nodes.
func TestClusterOnlyTheMajorityBans(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, peertest.Service("web", 5))
		few, many := c.CutOff(2)
		wantRemoval(c, many[0], few[0], true)
		wantRemoval(c, many[1], few[1], true)
		wantRemoval(c, few[0], many[0], false)
		wantRemoval(c, few[1], many[1], false)

		c.Pass(time.Minute)
		added := []*peertest.Node{c.Add(peertest.EightCPUs), c.Add(peertest.EightCPUs)}
		c.Split(many)
		c.RestartAll()
		c.Settle(2*time.Minute, slices.Concat(few, added)...)
		wantRemoval(c, few[0], many[2], false)

		sleepAWeek(c, few[0], many[0])
		wantRemoval(c, few[0], many[2], false)

		// Neither side has the other in its peer book.
		c.Heal()
		time.Sleep(12 * time.Minute)
		c.Holds("the minority learns of its removal", isOut(few...))
		c.Settle(2*time.Minute, c.Rest(few...)...)
		for _, n := range few {
			n.Join(many[2])
		}
		c.Settle(2*time.Minute, c.Nodes...)
	})
}

// A node changes sides, and the side that it has left removes a node before gossip notices.
func TestClusterStaleViewDoesNotBan(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		cut, rest := c.CutOff(1)
		c.Heal()
		c.Split(rest[:1])
		wantRemoval(c, rest[0], cut[0], false)

		c.Settle(2*time.Minute, cut[0], rest[1])
		wantRemoval(c, cut[0], rest[0], true)
		c.Heal()
		c.Within(2*time.Minute, "the node learns of its removal", isOut(rest[0]))
	})
}

// While a node asks the others to confirm a ban, one of them removes that node.
func TestClusterCrossedRemovalDoesNotBan(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		asked, witness, dead := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		c.Crash(dead)
		c.Pass(time.Minute)

		var once sync.Once
		witness.Agent.Intercept(replica.SyncProtocol, func(s network.Stream, serve network.StreamHandler) {
			once.Do(func() { writeAt(witness, removalOf(asked)) })
			serve(s)
		})
		wantRemoval(c, asked, dead, false)
	})
}

// One member was cut off together with the removed node, and is still connected to it when it gets the news.
func TestClusterBanHoldsAtMemberThatWasAway(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5, Tunnels: true}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, peertest.Service("web", 5))
		few, many := c.CutOff(2)
		gone, away := few[0], few[1]
		wantRemoval(c, many[0], gone, true)
		c.Did(many[0].Agent.SetSecret(t.Context(), "password", []byte("new"), api.SecretOptions{}))

		for _, n := range many {
			c.Cut(gone, n)
		}
		c.Split()
		c.Within(2*time.Minute, "the node learns of its removal", isOut(gone))
		c.Heal()
		c.Settle(2*time.Minute, c.Rest(gone)...)
		wantNoSecret(c, gone)
		if !knowsSecret(away) {
			t.Error("the member lacks the secret, so this test proves nothing")
		}
	})
}

// One of two nodes is no majority, and a node that leaves is not banned and does not count any more.
func TestClusterRemovalsWithoutBan(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		asked, second, third, fourth := c.Nodes[0], c.Nodes[1], c.Nodes[2], c.Nodes[3]
		leave := func(n *peertest.Node) {
			testkit.Must(t, n.Agent.Leave(t.Context(), false))
			c.AwaitLeft(time.Minute, n)
			c.Refused(api.NodeNotFound)(asked.Agent.RemoveNode(t.Context(), n.Name, api.NodeRemoval{}))
			if asked.Agent.State().IsBanned(n.ID) {
				t.Errorf("%s is banned after it has left", n.Name)
			}
		}

		leave(fourth)
		c.Crash(second, third)
		c.Pass(time.Minute)
		wantRemoval(c, asked, third, false)

		// With a majority, a second removal makes up for the ban.
		second.Start()
		c.Settle(time.Minute, asked, second)
		wantRemoval(c, asked, third, true)

		c.Crash(second)
		c.Pass(time.Minute)
		wantRemoval(c, asked, second, false)
		second.Start()
		c.Settle(time.Minute, asked, second)
	})
}
