package peer_test

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
	"github.com/libp2p/go-msgio"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/memnet"
	"github.com/exitae337/orchestergo/scenarios/testkit"
)

// gossiper returns a member of the cluster's gossip that is not an orch node. It has the cluster's
// secret, and can send any message.
func (c *cluster) gossiper() *serf.Serf {
	c.t.Helper()
	nd := c.net.Node("gossiper")
	tr, err := nd.Transport()
	testkit.Must(c.t, err)
	conf := serf.DefaultConfig()
	conf.NodeName = "gossiper"
	conf.Logger = log.New(io.Discard, "", 0)
	list := memberlist.DefaultLANConfig()
	list.Transport, list.AdvertiseAddr, list.BindPort, list.AdvertisePort = tr, nd.Addr().String(), memnet.GossipPort, memnet.GossipPort
	list.SecretKey, list.Label, list.Logger = c.secret.GossipKey(), "orch", conf.Logger
	conf.MemberlistConfig = list
	s, err := serf.Create(conf)
	testkit.Must(c.t, err)
	c.t.Cleanup(func() { _ = s.Shutdown() })
	if _, err := s.Join([]string{c.nodes[0].address()}, true); err != nil {
		c.t.Fatal(err)
	}
	return s
}

// known waits until s sees n with the given status, and returns the name that the current run of n
// has in gossip.
func (c *cluster) known(s *serf.Serf, n *node, as serf.MemberStatus) (name string) {
	c.t.Helper()
	c.within(time.Minute, fmt.Sprintf("gossip says that %s is %s", n.name, as), func() string {
		for _, m := range s.Members() {
			if strings.HasPrefix(m.Name, string(n.id)+".") && m.Status == as {
				name = m.Name
				return ""
			}
		}
		return "it does not"
	})
	return name
}

// A node that restarts asks the others to wait for it. Another node cannot ask that in its name: if
// the node then dies, its tasks start elsewhere at once.
func TestClusterGoodbyeForAnother(t *testing.T) {
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(30*time.Second, service("web", 4))
		// The coordinator has to receive the lie, so it cannot be the liar.
		boss := c.coordinator(c.nodes[0], "web")
		victim := c.pick(func(n *node) bool { return n != boss && runs("web", n) > 0 })
		liar := c.rest(victim, boss)[0]
		_, boot, _ := strings.Cut(c.known(c.gossiper(), victim, serf.StatusAlive), ".")
		bye, err := json.Marshal(map[string]any{"op": "bye", "boot": boot, "for": time.Minute})
		testkit.Must(t, err)
		for _, to := range c.rest(victim, liar) {
			s := liar.stream(to)
			testkit.Must(t, msgio.NewVarintWriter(s).WriteMsg(bye))
			_, _ = io.Copy(io.Discard, s)
		}
		c.crash(victim)
		c.settle(30*time.Second, c.rest(victim)...)
	})
}

// Only a node itself can say that it left the cluster. If another member says so of an unreachable
// node, the others still wait for its tasks as long as the job's failover_after says.
func TestClusterLeaveForAnother(t *testing.T) {
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		j := service("web", 4)
		j.FailoverAfter = api.Duration(5 * time.Minute)
		c.run(30*time.Second, j)
		victim := c.pick(func(n *node) bool { return n != c.nodes[0] && runs("web", n) > 0 })
		liar := c.gossiper()
		c.kill(victim)
		name := c.known(liar, victim, serf.StatusFailed)
		begun := c.now()
		testkit.Must(t, liar.RemoveFailedNode(name))
		c.pass(time.Minute)
		c.wantStarts(begun, 0, "after a false report that the node left")
		victim.start(false)
		c.settle(30*time.Second, c.nodes...)
		testkit.Must(t, victim.agent.Leave(t.Context(), false))
		c.left(time.Minute, victim)
		c.within(10*time.Second, "all nodes know that the node left", nodeIs(c.rest(victim), string(victim.id), func(n api.Node) bool { return n.Status == api.NodeLeft }))
	})
}
