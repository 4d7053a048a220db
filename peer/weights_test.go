package peer_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// The bidders score with the weights, and the coordinator no longer keeps replicas apart. The record, which orch explain prints, has both.
func TestWeightsOfAnExperiment(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Nodes[2].Capacity = api.Resources{CPUs: 64 * api.Core, Memory: 8 << 30}
		c.Reconfigure(func(_ *peertest.Node, cfg *peer.Config) { cfg.Weights = bidding.Weights{"fit": 20, "siblings": 0} })
		c.Settle(time.Minute, c.Nodes...)
		c.Run(time.Minute, peertest.Service("web", 3))

		for _, task := range []string{"web.0", "web.1", "web.2"} {
			if got, want := c.OwnerOf(task).Name, c.Nodes[2].Name; got != want {
				t.Errorf("%s runs on %s, want the largest node %s", task, got, want)
			}
		}

		sheet := peertest.LastAuction(t, c.Nodes[0], "web.0")
		lacksWeight := func(b api.SheetBid) bool { return b.Terms[0].Name != "fit" || b.Terms[0].Weight != 20 }
		if len(sheet.Bids) != 3 || slices.ContainsFunc(sheet.Bids, lacksWeight) {
			t.Errorf("got the bids %+v, want three with a weight of 20 for fit", sheet.Bids)
		}
	})
}
