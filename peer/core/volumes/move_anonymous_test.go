package volumes

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// The task has an anonymous volume on node a. A move that leaves a database behind must record where it is.
func TestMoveWithoutAnonymousDatabase(t *testing.T) {
	for name, tt := range map[string]struct {
		image    string
		isUp     bool
		target   api.NodeID
		wantNode api.NodeID // "" if the record stays as it is
	}{
		"to another node":   {image: "postgres", target: "b", wantNode: "b"},
		"to any node":       {image: "postgres", wantNode: "a"},
		"to the database":   {image: "postgres", target: "a"},
		"its node is up":    {image: "postgres", isUp: true, target: "b"},
		"a task that heals": {image: "web", target: "b"},
	} {
		now := time.Unix(10, 0)
		p := &Planner{index: index.New("b", now, nil, testkit.Quiet())}
		apply := func(r gossip.Record, err error) {
			testkit.Must(t, err)
			p.index.Apply(r, now)
		}

		stamp := gossip.Stamp{Major: 7, Minor: 1, Writer: "w"}
		job := &record.Job{Spec: api.NewJob(), Stamp: stamp}
		job.Spec.Name, job.Spec.Image = "db", tt.image
		job.Spec.Replicas = 2 // a single task would wait for any data
		apply(job.Record(now))
		set := &record.AnonymousSet{
			Key: job.Slot(0).PinKey(), Node: "a", Engine: "engine", Incarnation: job.Incarnation(), Stamp: stamp,
			Volumes: []record.AnonymousVolume{{Path: "/var/lib/postgresql/data", Name: "3f9a", DeclaredByImage: true}},
		}
		apply(set.Record(now))

		w := &world.World{
			Nodes:           map[api.NodeID]*world.Node{"a": {ID: "a", Member: true, Alive: tt.isUp, State: world.StateReady}},
			AssignmentOf:    func(record.SlotKey) *record.Assignment { return nil },
			AnonymousRecord: func(record.PinKey) *record.AnonymousSet { return set },
		}
		got := p.recordWithoutAnonymous(w, job.Slot(0), tt.target)
		if got == nil {
			if tt.wantNode != "" {
				t.Errorf("%s: got no record, want one for node %s", name, tt.wantNode)
			}
			continue
		}

		if got.Node != tt.wantNode || got.Volumes[0].Name != "" {
			t.Errorf("%s: got %+v on node %q, want a new volume on node %q", name, got.Volumes, got.Node, tt.wantNode)
		}
		if left := got.Stranded; len(left) != 1 || left[0].Node != "a" || left[0].Name != "3f9a" {
			t.Errorf("%s: got the stranded volumes %+v, want 3f9a on node a", name, left)
		}
	}
}
