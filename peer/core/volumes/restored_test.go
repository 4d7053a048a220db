package volumes_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
)

func TestVolumesOfATaskAreFilledOnOneNode(t *testing.T) {
	for node, refused := range map[string]bool{"n1": false, "n2": true, "removed": false} {
		c := nodetest.NewWatched(t, 0)
		c.SetVolume(node, "engineof"+node, record.Volume{Node: nodetest.ID(node), Filling: record.Filling{AdoptedEmpty: true}})
		c.AddApp(func(j *api.Job) {
			j.Volumes = []api.Volume{{Type: "volume", Source: "pgdata", Target: "/data"}, {Type: "volume", Source: "wal", Target: "/wal"}}
		})
		c.Write(change.Stop("app", api.WriteOptions{}))
		if err := c.Volumes.CheckReplacement("wal", volumes.NoData); (err != nil) != refused {
			t.Errorf("with the other volume on %s: got %v, want a refusal: %t", node, err, refused)
		}
	}
}
