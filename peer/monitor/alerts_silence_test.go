package monitor_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

func TestNoAllClearWhileMostNodesAreSilent(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		left, lost := c.Nodes[0], c.Nodes[1:]
		c.Run(time.Minute, peertest.Service("web", 8)) // the more records, the longer a list is cached
		c.Pass(15 * time.Second)
		c.Split(lost)
		c.Crash(lost...)

		isCutOff := func() string {
			alerts, err := left.Agent.Alerts(t.Context())
			testkit.Must(t, err)
			if !slices.ContainsFunc(alerts, func(a api.Alert) bool { return a.Kind == api.AlertNodeCutOff }) {
				return "got no alert node_cut_off"
			}
			if slices.ContainsFunc(alerts, func(a api.Alert) bool { return a.Kind == api.AlertNodeCutOff && a.Node != left.Name }) {
				return fmt.Sprintf("a node that is off is blamed for a broken link: %+v", alerts)
			}
			return ""
		}

		for end := time.Now().Add(12 * time.Second); time.Now().Before(end); c.Pass(3 * time.Millisecond) {
			silent := left.Agent.State().View().MembersSilent()
			if why := isCutOff(); why != "" && silent > 2 {
				t.Fatalf("%d of 5 nodes are silent: %s", silent, why)
			}
		}
		c.Holds("silent nodes do not count as reachable", listOnly(c.Live(), "node_cut_off node n0: node n0 can reach 0 of the 4"))
		keeps(c, 90*time.Second, "the alert lasts while gossip declares the deaths", isCutOff)
	})
}

func TestShortSilenceOfMostNodesSendsNothing(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		h, ranked := addHook(c)
		sender := ranked[:1]
		h.hears(t, 2*time.Minute)

		for range 3 {
			c.Split(sender)
			c.Within(15*time.Second, "the sender lists the alert", listOnly(sender, "node_cut_off"))
			c.Heal()
			h.hears(t, 30*time.Second)
			c.Holds("all is well", listOnly(c.Nodes))
		}
		h.hears(t, 3*time.Minute)
	})
}
