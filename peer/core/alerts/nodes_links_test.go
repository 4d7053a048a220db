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
