package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/runtime"
)

// Each node on which the task has run has a scratch volume of its own, and tasks do not go back to the first.
func TestScratchVolumeIsListedAsSuch(t *testing.T) {
	for dir, scratch := range map[string]bool{"/data": true, "/cache": false} {
		c := newCopying(t, 0, "3", func(j *api.Job) { j.Scratch = []string{dir} })
		value := `{"node":"` + string(nodeID("n2")) + `","name":"n2","driver":"local"}`
		c.take(gossip.Record{Key: "v/data/engineofn2", Value: []byte(value), Stamp: gossip.Stamp{Major: 1 << 50, Minor: 1, Writer: "b"}, Time: c.now.UnixMilli()})
		got := c.remarks()
		if strings.HasPrefix(got["n1"], "scratch") != scratch || strings.Contains(got["n2"], "tasks use the copy on") == scratch {
			t.Errorf("with scratch %s, the list says %q; want that it calls the volume scratch: %t", dir, got, scratch)
		}
	}
}

// A task wrote to a directory on n2. That became a volume, and has moved to n1. Then the job mounts the directory again.
func TestHomeFollowsADirectoryThatHasMoved(t *testing.T) {
	c := newCopying(t, 0, "3", func(j *api.Job) {
		j.Volumes[0] = api.NamedVolume("data", "/srv/data")
		j.Volumes[0].Target = "/data"
	})
	value := `{"node":"` + string(nodeID("n2")) + `","name":"n2","sources":["/srv/data"]}`
	c.take(gossip.Record{Key: "h/db/0", Value: []byte(value), Stamp: gossip.Stamp{Major: 5, Minor: 1, Writer: "b"}, Time: c.now.UnixMilli()})
	j := c.Job("db")
	c.SetContainers([]action.Container{{Driver: "fake", Container: runtime.Container{
		ID: "x", State: runtime.Running, StartedAt: c.now, Labels: runtime.Labels{Cluster: "c", Job: "db", Incarnation: j.Incarnation(), Epoch: 1, Node: nodeID("n1"), TemplateHash: j.Hash},
	}}}, nil, c.now)
	for range 3 {
		c.now = c.now.Add(10 * time.Second)
		for _, a := range turn(c.Core, c.now) {
			if _, ok := a.(action.RecordPin); ok {
				c.carryOut(c.Flow(a))
			}
		}
		c.take(c.Outbox()...)
	}
	if h := c.World(c.now).Pins(j.Slot(0).Pin()); h.Node != nodeID("n1") || strings.Join(h.Sources, " ") != "/srv/data" {
		t.Errorf("the home is %+v, want n1 with /srv/data", h)
	}
}
