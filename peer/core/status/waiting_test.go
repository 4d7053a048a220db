package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// The task of a home that is only cut off goes on until its lease is over, whatever becomes of its job and of that member.
func TestMoveToACopyWaitsForTheLease(t *testing.T) {
	for away, waits := range map[time.Duration]bool{time.Minute: true, 11 * time.Minute: false} {
		c := nodetest.NewPrimary(t, 0, nil)
		w, j := c.World(c.Now), c.Table.Job("db")
		*w.Nodes[nodetest.ID("n1")] = world.Node{ID: nodetest.ID("n1"), Left: true, AbsentSince: c.Now.Add(-away)}
		guard := &record.Quorum{Voters: []api.NodeID{nodetest.ID("n1"), nodetest.ID("n2"), nodetest.ID("n3")},
			LeaseTime: api.Duration(10 * time.Minute)}
		w.Volumes = func(string) []*record.Volume {
			return []*record.Volume{
				{Key: record.VolumeKey{Name: "data", Engine: "engineofn2"}, Priority: 1, Failover: &record.Failover{}},
				{Key: record.VolumeKey{Name: "data", Engine: "engineofn1"},
					Node: nodetest.ID("n1"), NodeName: "n1", AwaitsDemotion: true, Quorum: guard},
			}
		}
		if got := status.WhyWaits(w, j, j.Slot(0)).String(); strings.Contains(got,
			"starts on n2 once node n1 has been unreachable for 10m0s") != waits {
			t.Errorf("after %s it says %q, want that it waits: %t", away, got, waits)
		}
	}
}
