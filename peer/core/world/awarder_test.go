package world_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestMayReplaceAwarder(t *testing.T) {
	now := time.Unix(1000, 0)
	for _, tt := range []struct {
		name     string
		nodes    string // by age, and the first is the awarder: down, just lost, unsynced, up (+) or this node (=)
		schedule string
		want     bool
	}{
		{"the awarder is up", "+=+", "@daily", false},
		{"the awarder is down", "d=+", "@daily", true},
		{"the awarder was just lost", "j=+", "@daily", false},
		{"the job has no schedule", "d=+", "", false},
		{"an older node is up", "d+=", "@daily", false},
		{"a node has not synced", "d=u", "@daily", false},
		{"one of two is down", "d=", "@daily", false},
		{"two of four are down", "dd=+", "@daily", false},
		{"two of five are down", "dd=++", "@daily", true},
		{"three of seven could record an award", "ddd=+++", "@daily", false},
	} {
		w := &world.World{Now: now, Nodes: map[api.NodeID]*world.Node{}}
		for i, state := range tt.nodes {
			node := &world.Node{ID: api.NodeID(rune('a' + i)), Member: true, Joined: int64(i + 1), Unsynced: state == 'u'}
			node.Alive = state != 'd' && state != 'j'
			switch state {
			case 'j':
				node.AbsentSince = now
			case '=':
				w.Self = node.ID
			}
			w.Nodes[node.ID] = node
		}

		job := &record.Job{Spec: api.Job{Type: api.BatchJob, Schedule: tt.schedule}, Awarder: &record.Awarder{Node: "a", Joined: 1}}
		if got := w.MayReplaceAwarder(job); got != tt.want {
			t.Errorf("%s: got %t, want %t", tt.name, got, tt.want)
		}
	}
}
