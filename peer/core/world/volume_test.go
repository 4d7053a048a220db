package world_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A service whose directory has moved is deployed again without x-orch-copies, on the machine where it began.
func TestEmptiedDirectoryIsNotMounted(t *testing.T) {
	c := nodetest.NewPrimary(t, 0, "3", nil)
	r, _ := c.Replica.Get("v/data/engineofn1")
	r.Stamp.Minor, r.Stamp.Writer = 99, "other"
	r.Value = []byte(`{"node":"` + string(nodetest.ID("n1")) +
		`","chosen":-1,"copy":true,"driver":"local","options":{"type":"none","o":"bind","device":"/srv/photos"}}`)
	c.Take(r)
	for source, refused := range map[string]bool{"/srv/photos": true, "/srv/photos/2026": true, "/srv/photos-old": false} {
		j := &record.Job{Spec: api.Job{Volumes: []api.Volume{{Type: "bind", Source: source, Target: "/data"}}}}
		if got := c.World(c.Now).Gate(j, j.Slot(0), nodetest.ID("n1"), world.Seen{}).Held(); (got != nil) != refused {
			t.Errorf("%s: got %v, want a refusal: %t", source, got, refused)
		}
	}
}
