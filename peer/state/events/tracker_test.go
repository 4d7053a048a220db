package events

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

func TestAwaitsGossip(t *testing.T) {
	now := time.Unix(1e9, 0)
	for name, tt := range map[string]struct {
		node Node
		want bool
	}{
		"only its record has arrived": {Node{Status: api.NodeFailed, Born: now.Add(-time.Second)}, true},
		"its clock is ahead":          {Node{Status: api.NodeFailed, Born: now.Add(time.Second)}, true},
		"gossip never reported it":    {Node{Status: api.NodeFailed, Born: now.Add(-time.Minute)}, false},
		"gossip saw it die":           {Node{Status: api.NodeFailed, Born: now, Boot: "boot"}, false},
	} {
		if got := tt.node.awaitsGossip(now); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
