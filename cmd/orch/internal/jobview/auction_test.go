package jobview_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
)

func fit(value float64) []api.Term { return []api.Term{{Name: "fit", Value: value, Weight: 1}} }

// bid returns a bid whose only term is its score.
func bid(node string, scores ...float64) api.SheetBid {
	b := api.SheetBid{Node: api.NodeID(node), NodeName: node, Scores: scores, Terms: fit(scores[0])}
	for _, score := range scores[1:] {
		b.LaterTerms = append(b.LaterTerms, []float64{score})
	}
	return b
}

func award(slot int, node string, score float64) api.SheetRow {
	return api.SheetRow{Slot: slot, Epoch: 1, Node: api.NodeID(node), NodeName: node, Score: score, Outcome: "accepted"}
}

// wantRows checks the lines after the heading of the table, with single spaces.
func wantRows(t *testing.T, s api.Sheet, task int, want ...string) {
	t.Helper()
	var got []string
	for _, line := range jobview.AuctionLines(s, task, 0)[2:] {
		got = append(got, strings.Join(strings.Fields(line), " "))
	}
	if !slices.Equal(got, want) {
		t.Errorf("task %d: got %q, want %q", task, got, want)
	}
}

func TestTableShowsTheOffersForTheTask(t *testing.T) {
	s := api.Sheet{
		Job: "web", Slots: []int{0, 1, 2, 3},
		Bids:   []api.SheetBid{bid("n1", .9, .7, .4), bid("n2", .8, .5), bid("n3", .6)},
		Awards: []api.SheetRow{award(0, "n1", .9), award(1, "n2", .8), award(2, "n1", .7), award(3, "n3", .6), award(4, "n2", .5)},
	}
	wantRows(t, s, 0, "n1 won 0.900 0.90", "n2 2nd 0.800 0.80", "n3 3rd 0.600 0.60")
	wantRows(t, s, 1, "n2 won 0.800 0.80", "n1 2nd 0.700 0.70 after winning 1 other task", "n3 3rd 0.600 0.60")
	wantRows(t, s, 4, "n2 won 0.500 0.50 after winning 1 other task", "n1 2nd 0.400 0.40 after winning 2 other tasks",
		"n3 no offer left - - after winning 1 other task")
	if s.Bids[0].NodeName != "n1" {
		t.Errorf("the caller's record was changed: %s is first now", s.Bids[0].NodeName)
	}

	s.Bids[0].LaterTerms = nil // a bid without terms must not break the table
	wantRows(t, s, 1, "n2 won 0.800 0.80", "n1 2nd 0.700 - after winning 1 other task", "n3 3rd 0.600 0.60")
}

func TestTableShowsOffersToPreempt(t *testing.T) {
	full := func(node, stops string, score float64) api.SheetBid {
		return api.SheetBid{
			Node: api.NodeID(node), NodeName: node, Refusal: &api.Refusal{Reason: "no room"},
			Preemptions: []api.SheetPreemption{{Score: score, Terms: fit(score), Stops: stops}},
		}
	}
	won := award(0, "n2", .3)
	won.Preempts = true
	won.RunnerUp, won.RunnerUpName, won.RunnerUpScore = "n1", "n1", .4
	won.Outranked = "which would stop the last task of a service"

	s := api.Sheet{Job: "web", Bids: []api.SheetBid{full("n1", "mail.0", .4), full("n2", "work.1", .3)}, Awards: []api.SheetRow{won}}
	wantRows(t, s, 0, "n2 won 0.300 0.30 in place of work.1 (priority 0)", "n1 2nd 0.400 0.40 in place of mail.0 (priority 0)",
		"award web.0@1 to n2 0.300 vs n1 0.400, which would stop the last task of a service: accepted after 0 ms")
}
