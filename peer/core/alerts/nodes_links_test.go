package alerts_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestWhenALinkCountsAsBroken(t *testing.T) {
	// Each letter is a check, five seconds after the previous one. The link is direct (d) or relayed (r), has no connection (n),
	// or has lost its relay (l). An exclamation mark stands for a condition.
	for checks, want := range map[string]string{
		"dnrrd":    "..!!.",
		"drlld":    ".!...",
		"dnnnnnnn": ".......!",
	} {
		var links alerts.Links
		node := &world.Node{ID: "other", Member: true, Alive: true}
		w := &world.World{Self: "self", Now: time.Unix(1, 0), Nodes: map[api.NodeID]*world.Node{node.ID: node}}

		var got []byte
		for _, state := range checks {
			w.Now = w.Now.Add(5 * time.Second)
			node.LinkBroken = state != 'd' && state != 'n'
			conditions := links.Observe(w, func(api.NodeID) bool { return state != 'n' && state != 'l' })
			got = append(got, ".!"[len(conditions)])
		}
		if string(got) != want {
			t.Errorf("%s: got %s, want %s", checks, got, want)
		}
	}
}

func TestLostContactCountsAsSilence(t *testing.T) {
	for _, tt := range []struct {
		nodes          int
		hasLostContact bool
		want           string
	}{
		{5, false, ""},
		{5, true, "node a1 can reach 0 of the 4 other nodes: either it is disconnected or they are down"},
		{2, true, ""}, // one of two is no majority
	} {
		in := newHomes([]string{"a1", "a2", "a3", "a4", "a5"}[:tt.nodes]...).input()
		in.HasLostContact = tt.hasLostContact

		got := ""
		for _, alert := range alerts.List(in) {
			if alert.Kind == api.AlertNodeCutOff {
				got += alert.Message
			}
		}
		if got != tt.want {
			t.Errorf("%d nodes, lost contact %t: got %q, want %q", tt.nodes, tt.hasLostContact, got, tt.want)
		}
	}
}
