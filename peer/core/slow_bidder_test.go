package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// failAuction ends an auction of web.0 with a refusal, and returns what commands then learn about the task.
func failAuction(node *nodetest.Node, code string, move bool) status.Pending {
	incarnation := node.Table.Job("web").Incarnation()
	auction := action.Auction{Job: "web", Incarnation: incarnation, Slots: []int{0}, Move: move}
	refusal := bidding.NodeRefusal{Node: "a", Refusal: api.Refusal{Code: code}}
	unplaced := bidding.UnplacedSlot{Why: code, Refusals: []bidding.NodeRefusal{refusal}}

	node.Auctioneer.EndAuction(auction, "id", bidding.Result{Unplaced: []bidding.UnplacedSlot{unplaced}}, node.Now)
	return status.PendingOf(node.World(node.Now), "web", incarnation)[0]
}

func TestMissingBidIsNotARefusal(t *testing.T) {
	for code, want := range map[string]api.ReasonCode{bidding.CodeNoAnswer: api.ReasonAwaitsNode, bidding.CodePortTaken: ""} {
		node := nodetest.New(t)
		nodetest.Tick(node.Core, node.Now)

		if got := failAuction(node, code, false); got.Code != want || got.Why != code {
			t.Errorf("%s: got %+v, want that reason with the code %q", code, got, want)
		}
	}
}

func TestUpdateSurvivesOneMissingBid(t *testing.T) {
	for code, blockedFrom := range map[string]int{bidding.CodeNoAnswer: 2, bidding.CodePortTaken: 1} {
		node := nodetest.New(t)
		outdated := record.Assignment{
			Key:   node.Table.Job("web").Slot(0),
			State: api.Running,
			Hash:  "old",
			Stamp: gossip.Stamp{Major: 1, Mid: "a", Writer: "a.b1"},
		}
		nodetest.Learn(t, node.Core, node.Replica, &outdated, node.Now)

		for try := 1; try <= 2; try++ {
			got := failAuction(node, code, true).Why != ""
			if want := try >= blockedFrom; got != want {
				t.Errorf("%s, auction %d: got blocked = %v, want %v", code, try, got, want)
			}
		}
	}
}

func TestAllNodesAreAskedForANewVolume(t *testing.T) {
	const otherNodes = 40
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	tags := map[string]string{"s": "ready", "d": "fake", "c": "8000/8192", "f": "8000/8192", "r": "6"}

	cluster := []members.Member{{ID: "a", Boot: "b1", Status: members.Alive}}
	for i := range otherNodes {
		cluster = append(cluster, members.Member{ID: fmt.Sprint("n", i), Boot: "b2", Status: members.Alive, Tags: tags})
	}

	for _, hasVolume := range []bool{false, true} {
		spec := api.NewJob()
		spec.Name = "db"
		spec.Driver = "fake"
		if hasVolume {
			spec.Volumes = []api.Volume{api.NamedVolume("data", "")}
		}

		node, table, _ := nodetest.NewCore(t, now, &cluster)
		incarnation := int64(nodetest.Create(t, node, table, spec, now).Stamp.Major)
		lot, _ := node.Auctioneer.BeginAuction(action.Auction{Job: "db", Incarnation: incarnation, Slots: []int{0}}, now)

		if asksAll := len(lot.Candidates) >= otherNodes; asksAll != hasVolume {
			t.Errorf("with a volume = %v: got %d nodes to ask, want all nodes only for a volume", hasVolume, len(lot.Candidates))
		}
	}
}
