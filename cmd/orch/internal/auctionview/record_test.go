package auctionview_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/auctionview"
)

// An auction of several tasks gives the best nodes some of them. For one task, the node that won
// it comes first all the same.
func TestWinnerComesFirst(t *testing.T) {
	s := api.Sheet{Job: "web", Slots: []int{0, 1, 2, 3}}
	for i, name := range []string{"vps3", "vps1", "vps2", "home"} {
		s.Bids = append(s.Bids, api.SheetBid{Node: api.NodeID(name), NodeName: name, Scores: []float64{.9 - float64(i)/10}})
	}
	for slot, name := range []string{"vps3", "vps1", "vps2", "vps3"} {
		s.Awards = append(s.Awards, api.SheetRow{Slot: slot, Node: api.NodeID(name), NodeName: name, Score: .5, Outcome: "accepted"})
	}
	for task, want := range map[int][]string{
		-1: {"vps3 won 2 0.900", "vps1 won 0.500", "vps2 won 0.500", "home 4th 0.600"},
		1:  {"vps1 won 0.500", "vps3 won 2 others 0.900", "vps2 won web.2 0.700", "home 4th 0.600"},
		2:  {"vps2 won 0.500", "vps3 won 2 others 0.900", "vps1 won web.1 0.800", "home 4th 0.600"},
	} {
		var got []string
		for _, line := range auctionview.Lines(s, task)[2:6] {
			got = append(got, strings.Join(strings.Fields(line), " "))
		}
		if !slices.Equal(got, want) {
			t.Errorf("task %d: got %q, want %q", task, got, want)
		}
	}
	if s.Bids[0].NodeName != "vps3" {
		t.Errorf("the caller's sheet was changed: %s is first now", s.Bids[0].NodeName)
	}
}
