package world_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

// A world remembers the group of a large job. A caller that changes its result must not affect the next one.
func TestVolumeGroupOfALargeJob(t *testing.T) {
	for name, tt := range map[string]struct {
		volume    string
		wantSlots int
	}{
		"one volume":             {"data", 120},
		"a volume for each task": {"data-{{.Task.Slot}}", 1},
	} {
		node := nodetest.NewServiceNode(t, nodetest.Now)
		job := node.AddJob("db", "", func(spec *api.Job) {
			spec.Replicas = 120
			spec.Volumes = []api.Volume{{Type: "volume", Source: tt.volume, Target: "/data"}}
		})
		w := node.World(node.Now)

		for _, slot := range []int{0, 1, 119} {
			group := w.VolumeGroupOf(job.Slot(slot))
			got := group.VolumesWithoutData // no node has created them yet
			want := job.Spec.BindingVolumes(slot)[0]
			if len(group.Slots) != tt.wantSlots || len(got) != 1 || got[0] != want {
				t.Fatalf("%s, slot %d: got %d slots on %q, want %d on %q", name, slot, len(group.Slots), got, tt.wantSlots, want)
			}
			got[0] = "changed"
		}
	}
}
