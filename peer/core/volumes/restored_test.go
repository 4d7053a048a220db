package volumes_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
)

func TestVolumesOfATaskAreFilledOnOneNode(t *testing.T) {
	for node, refused := range map[string]bool{"n1": false, "n2": true, "removed": false} {
		c := nodetest.NewWatched(t, 0)
		c.SetVolume(node, "engineof"+node, record.Volume{Node: nodetest.ID(node), AdoptedEmpty: true})
		c.AddApp(func(j *api.Job) {
			j.Volumes = []api.Volume{{Type: "volume", Source: "pgdata", Target: "/data"}, {Type: "volume", Source: "wal", Target: "/wal"}}
		})
		c.Write(change.Stop("app", api.WriteOptions{}))
		if err := c.Volumes.CheckReplacement("wal", volumes.NoData); (err != nil) != refused {
			t.Errorf("with the other volume on %s: got %v, want a refusal: %t", node, err, refused)
		}
	}
}

// The two tasks of the job app mount the volume pgdata.
func TestGiveUpAwaited(t *testing.T) {
	for name, tt := range map[string]struct {
		node                   api.NodeID
		engine                 string
		wantSlots, wantRecords int
	}{
		"a volume of the former cluster": {record.FormerNode, record.FormerEngine, 2, 1},
		"a volume of this cluster":       {nodetest.ID("n2"), "engineofn2", 0, 0},
	} {
		c := nodetest.NewWatched(t, 0)
		c.SetVolume("n2", tt.engine, record.Volume{Node: tt.node})
		c.AddApp(func(j *api.Job) {
			j.Replicas = 2
			j.Volumes = []api.Volume{{Type: "volume", Source: "pgdata", Target: "/data"}}
		})
		job := c.Table.Job("app")
		if got := volumes.SlotsAwaitingRestore(c.World(c.Now), job); len(got) != tt.wantSlots {
			t.Errorf("%s: got the waiting slots %v, want %d", name, got, tt.wantSlots)
		}

		records, err := c.Volumes.GiveUpAwaited([]record.SlotKey{job.Slot(0), job.Slot(1)}, c.Now)
		testkit.Must(t, err)
		c.Take(records...)
		if waiting := volumes.SlotsAwaitingRestore(c.World(c.Now), job); len(records) != tt.wantRecords || len(waiting) > 0 {
			t.Errorf("%s: got %d records and the waiting slots %v, want %d and none", name, len(records), waiting, tt.wantRecords)
		}
	}
}
