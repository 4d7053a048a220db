package progress

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

func TestUnsearchedNodes(t *testing.T) {
	auction := api.Sheet{Bids: []api.SheetBid{
		{Node: "a", NodeName: "late winner", Refusal: &api.Refusal{Code: bidding.CodeNoAnswer}},
		{Node: "b", NodeName: "slow", Refusal: &api.Refusal{Code: bidding.CodeNoAnswer}},
		{Node: "c", NodeName: "full", Refusal: &api.Refusal{Code: bidding.CodeNoRoom}},
		{Node: "d", NodeName: "outbid"},
	}}
	database := api.NewJob()
	database.Volumes = []api.Volume{api.NamedVolume("data", "")}

	for name, test := range map[string]struct {
		job   api.Job
		epoch uint64
		want  []string
	}{
		"first attempt": {database, 1, []string{"slow"}},
		"later attempt": {database, 2, nil},
		"no volume":     {api.NewJob(), 1, nil},
	} {
		got := unsearchedNodes(test.job, api.Task{Node: "a", Epoch: test.epoch}, auction)
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
