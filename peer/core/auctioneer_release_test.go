package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestWhichRefusedAuctionsStopTheTask(t *testing.T) {
	for _, tt := range []struct {
		name         string
		move         bool
		task         record.Assignment
		unchangedFor time.Duration
		want         bool
	}{
		{"a move", true, record.Assignment{State: api.Running}, time.Second, true},
		{"running", false, record.Assignment{State: api.Running}, time.Hour, false},
		{"starting", false, record.Assignment{State: api.Starting}, time.Second, false},
		{"monitored", false, record.Assignment{State: api.Running, ReplacedHash: "old"}, time.Second, false},
		{"stuck in its start", false, record.Assignment{State: api.Starting}, time.Hour, true},
		{"stuck in its monitoring", false, record.Assignment{State: api.Running, ReplacedHash: "old"}, time.Hour, true},
	} {
		node := nodetest.New(t)
		job := node.Table.Job("web")
		tt.task.Key = job.Slot(0)
		tt.task.Stamp = gossip.Stamp{Major: 1, Mid: "a", Writer: "a.b1"}
		nodetest.Learn(t, node.Core, node.Replica, &tt.task, node.Now)

		auction := action.Auction{Job: "web", Incarnation: job.Incarnation(), Slots: []int{0}, Move: tt.move}
		refusal := bidding.NodeRefusal{Node: "b", Refusal: api.Refusal{Code: bidding.CodeAfterStop}}
		result := bidding.Result{Unplaced: []bidding.UnplacedSlot{{Refusals: []bidding.NodeRefusal{refusal}}}}
		release := node.Auctioneer.EndAuction(auction, "id", result, node.Now.Add(tt.unchangedFor))
		node.StopFlows()

		if got := release != nil; got != tt.want {
			t.Errorf("%s: got a request to stop: %t, want %t", tt.name, got, tt.want)
		}
	}
}
