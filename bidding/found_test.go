package bidding_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

func TestDataRestriction(t *testing.T) {
	for name, test := range map[string]struct {
		nodes      []api.NodeID
		wantWinner api.NodeID
		wantWhy    string
	}{
		"the data beats a higher score":  {nodes: []api.NodeID{"y"}, wantWinner: "y"},
		"two nodes share the data":       {nodes: []api.NodeID{"y", "z"}, wantWinner: "z"},
		"the node with the data is full": {nodes: []api.NodeID{"x"}, wantWhy: "X: full; Y, Z: restricted"},
		"the slot waits":                 {wantWhy: "restricted"},
	} {
		t.Run(name, func(t *testing.T) {
			l := lot(false, 1, "x", "y", "z")
			l.Slots[0].Data = &bidding.DataRestriction{Nodes: test.nodes, Why: "restricted"}
			full := bidOf()
			full.Refusal = &api.Refusal{Code: bidding.CodeNoRoom, Reason: "full"}

			auction, effects := begin(t, l, map[api.NodeID]bidding.Bid{"x": full, "y": bidOf(.5), "z": bidOf(.9)})

			if test.wantWinner != "" {
				only(t, effects, test.wantWinner, 5)
			} else if got := auction.Result().Unplaced[0].Why; len(effects) > 0 || got != test.wantWhy {
				t.Errorf("got the messages %+v and the reason %q, want none and %q", effects, got, test.wantWhy)
			}
		})
	}
}
