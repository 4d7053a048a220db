package loop_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
)

// onHardware has the agents of n find a network card of their own.
func onHardware(n *peertest.Node, card byte) {
	before := n.Configure
	n.Configure = func(cfg *peer.Config) {
		if before != nil {
			before(cfg)
		}
		cfg.Hardware = identity.Hardware{MACs: []string{fmt.Sprintf("02:00:00:00:00:%02x", card)}}
	}
}

// standsBack is true when n says that it is a clone of the agent of original, and runs nothing.
func standsBack(n, original *peertest.Node) func() string {
	words := "another agent is using this node's key at " + original.Address()
	return peertest.AllOf(peertest.Alarmed([]*peertest.Node{n}, n, "clone", words), peertest.Running(0, "web", n))
}

// A clone boots beside its original, with a container that its engine has started again. It stops that and stays apart, whichever
// of the two agents restarts. All nodes name it, and no task is disturbed. It replaces the original when a person says so.
func TestClusterClone(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		all, original := c.Nodes, c.Nodes[2]
		c.Run(time.Minute, peertest.Service("web", 6))
		clone, held := c.CopyOf(original), original.Containers()[0]
		held.Labels.LockFile, c.MayStartTwice = filepath.Join(clone.DataDir, "lock"), true
		_, err := clone.Engine.Start(t.Context(), runtime.Spec{Labels: held.Labels, Command: peertest.Service("web", 6).Command},
			func(api.TaskState, string) {})
		testkit.Must(t, err)
		begun := c.Now()
		clone.Start()
		c.Within(15*time.Second, "the clone stands back", standsBack(clone, original))
		named := peertest.AllOf(peertest.Alarmed(all, original, "clone", "the host at "+clone.Address()),
			peertest.HasEvent(c.Nodes, api.EventAlarmClone))
		c.Within(15*time.Second, "all nodes name it", named)
		c.Refused(api.JoinFailed, "is a clone")(clone.Agent.JoinCluster(t.Context(),
			api.Joining{Token: c.Secret.Token(), Peers: []string{all[0].Address()}}))

		original.Stop()
		clone.Stop()
		clone.Start()
		for range 45 {
			c.Pass(time.Second)
			c.Holds("the clone stands back while the original restarts", standsBack(clone, original))
			if got := clone.Agent.State().RPC.Host.Network().Peers(); len(got) > 0 {
				t.Fatalf("the clone is connected to %v, want to nobody", got)
			}
		}
		original.Start()
		c.Within(15*time.Second, "the original is ready", peertest.Ready(all))
		c.Pass(2 * time.Minute)
		c.Holds("the original goes on", peertest.AllOf(named, standsBack(clone, original), peertest.Running(6, "web", all...),
			peertest.NodeIs(all, original.Name,
				func(n api.Node) bool { return n.Address == original.Address() && n.Status == api.NodeReady })))
		c.WantStarts(begun, 0, "since the clone has booted")

		note := filepath.Join(clone.DataDir, "clone")
		testkit.Must(t, os.Remove(note))
		c.Pass(30 * time.Second)
		c.Holds("it stands back again, since the original lives", standsBack(clone, original))
		c.Crash(original)
		testkit.Must(t, os.Remove(note))
		rest := c.Rest(original)
		c.Within(time.Minute, "the clone is the node",
			peertest.AllOf(peertest.Ready(rest), peertest.Running(6, "web", rest...), peertest.Alarmed(rest, clone, "clone", ""),
				peertest.NodeIs(rest, original.Name, func(n api.Node) bool { return n.Address == clone.Address() })))

		original.Start()
		c.Within(time.Minute, "the former original stands back", peertest.AllOf(standsBack(original, clone), peertest.Ready(rest)))
	})
}

// A clone boots while the agent of its original restarts. It sees that it is on other hardware, and waits for that agent. So does
// a backup of a release that has not noted the hardware.
func TestClusterCloneWhileOriginalRestarts(t *testing.T) {
	for _, noted := range []bool{true, false} {
		t.Run(fmt.Sprint("hardware noted: ", noted), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				all, original := c.Nodes, c.Nodes[2]
				onHardware(original, 1)
				c.Restart(original)
				c.Settle(time.Minute, all...)
				c.Run(time.Minute, peertest.Service("web", 6))
				clone, begun := c.CopyOf(original), c.Now()
				onHardware(clone, 2)
				if !noted {
					testkit.Must(t, os.Remove(filepath.Join(clone.DataDir, "hardware")))
				}
				original.Stop()
				clone.Start()
				c.Pass(50 * time.Second)
				c.Refused(api.NotReady, "whether the node is still running at "+original.Address())(nil, clone.Agent.Ready(t.Context()))
				original.Start()
				c.Within(20*time.Second, "the original goes on", peertest.AllOf(peertest.Ready(all), standsBack(clone, original)))
				c.Pass(time.Minute)
				c.WantStarts(begun, 0, "since the clone has booted")
			})
		})
	}
}

// A backup is tried out in a network of its own, which is later connected. The original goes on, whichever agent is older.
func TestClusterCloneCutOff(t *testing.T) {
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: size}, func(t *testing.T, c *peertest.Cluster) {
				all, original := c.Nodes, c.Nodes[size-1]
				c.Run(time.Minute, peertest.Service("web", 3))
				clone := c.CopyOf(original)
				c.Split([]*peertest.Node{clone})
				clone.Start()
				c.Within(time.Minute, "the clone cannot know", peertest.Ready([]*peertest.Node{clone}))
				c.Restart(original)
				c.Pass(2 * time.Minute)
				c.Heal()
				clone.Agent.State().Membership.AddSeeds([]string{original.Address()})
				c.Within(2*time.Minute, "the original goes on",
					peertest.AllOf(standsBack(clone, original), peertest.Ready(all), peertest.Running(3, "web", all...)))
				c.Pass(time.Minute)
				c.Holds("it stays so", peertest.AllOf(standsBack(clone, original), peertest.Ready(all)))
				c.Within(30*time.Second, "any replica that spreads has moved", peertest.Running(3, "web", all...))
			})
		})
	}
}

// A node that is killed and starts at a new address at once is no clone, although gossip still takes its last run for alive.
// On other hardware it waits longer.
func TestClusterNewAddressIsNoClone(t *testing.T) {
	for card, limit := range map[byte]time.Duration{1: 30 * time.Second, 2: 90 * time.Second} {
		t.Run(fmt.Sprint("card ", card), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				before := c.Nodes[2]
				onHardware(before, 1)
				c.Restart(before)
				c.Settle(time.Minute, c.Nodes...)
				after := c.CopyOf(before)
				onHardware(after, card)
				c.Kill(before)
				after.Start()
				rest := c.Rest(before)
				c.Within(limit, "it is ready at its new address",
					peertest.AllOf(peertest.Ready(rest), peertest.Alarmed(rest, after, "clone", ""),
						peertest.NodeIs(rest, before.Name, func(n api.Node) bool { return n.Address == after.Address() })))
				c.Pass(5 * time.Second)
				c.Restart(after)
				c.Within(5*time.Second, "the new address is on record", peertest.Ready(rest))
			})
		})
	}
}

// Two machines are made from a template with a data directory. The one that is asked to join the other one says what to do.
func TestClusterClonesJoin(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		template := c.Nodes[0]
		template.Stop()
		joins, stays := c.CopyOf(template), c.CopyOf(template)
		joins.Start()
		c.Pass(time.Minute)
		stays.Start()
		c.Within(time.Minute, "each is a cluster of one", peertest.Ready([]*peertest.Node{joins, stays}))
		_, err := joins.Agent.JoinCluster(t.Context(), api.Joining{Token: c.Secret.Token(), Peers: []string{stays.Address()}})
		c.Refused(api.JoinFailed, "the agent at "+stays.Address()+" has the same key")(nil, err)
		c.Pass(time.Minute)
		c.Holds("the other one goes on", peertest.AllOf(peertest.Ready([]*peertest.Node{stays}), standsBack(joins, stays)))
	})
}

// No node can probe a clone behind NAT. The alarm lasts while the clone runs, even after Serf would have forgotten a failed boot.
func TestClusterCloneThatCannotBeProbed(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Silent: true}, func(t *testing.T, c *peertest.Cluster) {
		all, original := c.Nodes, c.Nodes[1]
		clone := c.CopyOf(original)
		clone.Start()
		named := peertest.Alarmed(all, original, "clone", "the host at "+clone.Address())
		c.Within(30*time.Second, "all nodes name the clone", named)

		for _, n := range all {
			c.Net.BlockPort(n.Name, clone.Name, memnet.GossipPort)
		}
		for range 400 {
			c.Pass(5 * time.Second)
			c.Holds("the alarm stays", named)
		}

		clone.Stop()
		c.Within(30*time.Second, "the alarm clears", peertest.Alarmed(all, original, "clone", ""))
	})
}
