package volumes_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// withComposeVolume runs a test on two nodes. The second has data for the job, in a volume without labels.
func withComposeVolume(t *testing.T, name string, test func(*testing.T, *peertest.Cluster, api.Job)) {
	job := api.NewJob()
	job.Name = "db"
	job.Image = "db"
	job.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/d"}}

	options := peertest.Options{Nodes: 2, Volumes: true, OwnOracle: true, Silent: true}
	t.Run(name, func(t *testing.T) {
		peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
			testkit.Must(t, c.Nodes[1].Volumes.WriteVolume("data", map[string]string{"rows": "3"}))
			test(t, c, job)
		})
	})
}

func TestSearchOfAnOlderNode(t *testing.T) {
	for want, allow := range map[api.DataEffect][]string{api.DataFound: {api.AllowHostMounts}, api.DataUnsearched: nil} {
		withComposeVolume(t, string(want), func(t *testing.T, c *peertest.Cluster, job api.Job) {
			older := c.Nodes[1]
			older.Allow = allow
			c.Restart(older)
			c.Pass(10 * time.Second)
			rpc.SearchVolumes.Handle(older.Agent.State().RPC, func(context.Context, rpc.SearchRequest) (rpc.SearchResponse, error) {
				return rpc.SearchResponse{}, api.Errorf(api.BadRequest, "this node does not know the question")
			})

			planned, err := c.Nodes[0].Agent.Plan(t.Context(), job, true, api.WriteOptions{})
			testkit.Must(t, err)

			got := planned.Plan.Data
			if !slices.ContainsFunc(got, func(data api.PlanData) bool { return data.Effect == want && data.NodeName == older.Name }) {
				t.Errorf("with the permissions %q: got %+v, want the effect %s for %s", allow, got, want, older.Name)
			}
		})
	}
}

func TestSearchForAnOlderAuctioneer(t *testing.T) {
	withComposeVolume(t, "bid", func(t *testing.T, c *peertest.Cluster, job api.Job) {
		for searched, want := range map[bool]int{false: 1, true: 0} {
			facts := c.Nodes[1].Agent.BidFacts(t.Context(), bidding.Call{Job: job, Slots: []int{0}, Searched: searched})
			if got := len(facts.FoundVolumes); got != want {
				t.Errorf("with searched = %v: got %d volumes in the bid, want %d", searched, got, want)
			}
		}
	})
}
