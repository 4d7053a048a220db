package bidding_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

func TestFoundVolumes(t *testing.T) {
	data := func(volume, engine string) bidding.FoundVolume {
		return bidding.FoundVolume{Volume: volume, Engine: engine}
	}
	replica := func(volume, engine string) bidding.FoundVolume {
		return bidding.FoundVolume{Volume: volume, Engine: engine, Replica: true}
	}
	for _, tt := range []struct {
		name   string
		x, y   []bidding.FoundVolume // z has found nothing, and bids most; then y, then x
		full   bool                  // x has no room
		winner api.NodeID
		why    string
	}{
		{name: "nothing is found", winner: "z"},
		{name: "a volume that the slot does not need", x: []bidding.FoundVolume{data("other", "ex")}, winner: "z"},
		{name: "one engine has data", x: []bidding.FoundVolume{data("db", "ex")}, winner: "x"},
		{name: "two nodes share it", x: []bidding.FoundVolume{data("db", "ex")}, y: []bidding.FoundVolume{data("db", "ex")}, winner: "y"},
		{name: "data and a replica", x: []bidding.FoundVolume{data("db", "ex")}, y: []bidding.FoundVolume{replica("db", "ey")},
			why: "X: is one of several nodes with data in volume db"},
		{name: "two engines have data", x: []bidding.FoundVolume{data("db", "ex")}, y: []bidding.FoundVolume{data("db", "ey")},
			why: "X, Y: is one of several nodes with data in volume db from a previous cluster"},
		{name: "each has one of the volumes", x: []bidding.FoundVolume{data("db", "ex")}, y: []bidding.FoundVolume{data("logs", "ey")},
			why: "Y: is one of several nodes with data in volume logs from a previous cluster"},
		{name: "only a replica", y: []bidding.FoundVolume{replica("db", "ey")}, why: "Y: has only a copy of volume db"},
		{name: "one volume is only a replica", x: []bidding.FoundVolume{data("db", "ex"), replica("logs", "ex")},
			why: "X: has only a copy of volume logs"},
		{name: "the node with the data is full", x: []bidding.FoundVolume{data("db", "ex")}, full: true, why: "X: full; Y, Z: lacks volume db"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := lot(false, 1, "x", "y", "z")
			l.Call.Job.Volumes = []api.Volume{api.NamedVolume("db", ""), api.NamedVolume("logs", "")}
			x, y := bidOf(.1), bidOf(.5)
			x.Found, y.Found = tt.x, tt.y
			if tt.full {
				x.Scores, x.Refusal = nil, &api.Refusal{Code: bidding.CodeNoRoom, Reason: "full"}
			}
			a, effects := begin(t, l, map[api.NodeID]bidding.Bid{"x": x, "y": y, "z": bidOf(.9)})
			if tt.winner != "" {
				only(t, effects, tt.winner, 5)
				return
			}
			if r := a.Result(); len(effects) > 0 || len(r.Unplaced) != 1 || !strings.Contains(r.Unplaced[0].Why, tt.why) {
				t.Errorf("got %+v and %+v, want no award, since %s", effects, r.Unplaced, tt.why)
			}
		})
	}
}

// Node x reported data in an earlier auction, and y reports other data now. Only a new search by x can settle the choice.
func TestFoundVolumesOfAnUnavailableNode(t *testing.T) {
	engineDown := bidOf()
	engineDown.Refusal = &api.Refusal{Code: bidding.CodeNoDriver, Reason: "not responding"}
	searchFailed := bidOf(.9)
	searchFailed.SearchFailed = true
	dataDeleted := bidOf(.9)

	for name, test := range map[string]struct {
		bidOfX     *bidding.Bid
		wantPlaced bool
	}{
		"not asked":     {nil, false},
		"engine down":   {&engineDown, false},
		"search failed": {&searchFailed, false},
		"data deleted":  {&dataDeleted, true},
	} {
		t.Run(name, func(t *testing.T) {
			bidOfY := bidOf(.5)
			bidOfY.Found = []bidding.FoundVolume{{Volume: "db", Engine: "ey"}}
			bids := map[api.NodeID]bidding.Bid{"y": bidOfY}
			asked := []api.NodeID{"y"}
			if test.bidOfX != nil {
				bids["x"] = *test.bidOfX
				asked = append(asked, "x")
			}

			l := lot(false, 1, asked...)
			l.Call.Job.Volumes = []api.Volume{api.NamedVolume("db", "")}
			l.Slots[0].Found = bidding.FoundVolumes{"x": {{Volume: "db", Engine: "ex"}}}
			auction, effects := begin(t, l, bids)

			if test.wantPlaced {
				only(t, effects, "y", 5)
			} else if found := auction.Result().Unplaced[0].Found; len(effects) > 0 || len(found) != 2 {
				t.Errorf("got the messages %+v and the data %v, want no award and the data of both nodes", effects, found)
			}
		})
	}
}
