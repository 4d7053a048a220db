package volumes_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A task runs on n1, while the record of the same attempt places its volume on n2. If n1 wrote that
// record, it was a handover. If n2 did, the task has run there too.
func TestAnonymousVolumeOfTheSameAttempt(t *testing.T) {
	for writer, want := range map[string]string{"n1": "", "n2": "theirs"} {
		c := nodetest.NewWatched(t, 0)
		c.AddApp(func(*api.Job) {})
		c.AcceptApp()
		task := c.Table.Slot(c.Table.Job("app").Slot(0))
		nodetest.Learn(t, c.Core, c.Replica, &record.AnonymousSet{
			Node: nodetest.ID("n2"), Engine: "engineofn2", Incarnation: task.Key.Incarnation, Epoch: task.Epoch(),
			Volumes: []record.AnonymousVolume{{Path: "/data", Name: "theirs", DeclaredByImage: true}},
			Key:     task.Key.PinKey(),
			Stamp:   gossip.Stamp{Major: 1, Minor: 1, Writer: string(nodetest.ID(writer)) + ".b1"},
		}, c.Now)

		mounts := []runtime.AnonymousMount{{Path: "/data", Volume: "ours", Declared: true}}
		c.Volumes.RecordAnonymous(task, &runtime.Container{State: runtime.Running, StartedAt: c.Now, Anonymous: mounts}, c.Now)

		set := c.World(c.Now).Index.Anonymous[task.Key.PinKey()]
		if set.Node != nodetest.ID("n1") || set.LastStranded(nodetest.ID("n2"), "/data") != want {
			t.Errorf("written by %s: got %+v, want a record for n1 with the stranded volume %q", writer, set, want)
		}
	}
}
