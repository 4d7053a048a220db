package volumes_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/runtime"
)

// A user who names no node for a task whose volumes orch can migrate is not told to copy them by hand.
func TestMoveWithoutANode(t *testing.T) {
	c := nodetest.NewPrimary(t, 0, func(*api.Job) {})
	_, err := c.Volumes.Move(c.Table.Job("db").Slot(0), api.Node{}, c.Now)
	var got *api.Error
	if want := "to move the task with its volumes, run: orch move db.0 NODE"; !errors.As(err, &got) || got.Hint != want {
		t.Errorf("got %#v, want the hint %q", err, want)
	}
}

// The retry of an override finds that the task no longer waits. A move to its node would let it start on an empty volume.
func TestEndWaitOfATaskThatDoesNotWait(t *testing.T) {
	c := nodetest.NewPrimary(t, 0, func(*api.Job) {})
	key := c.Table.Job("db").Slot(0)
	own := api.Node{ID: c.Table.Slot(key).Owner()}
	if got, err := c.Volumes.EndWait(key, own, c.Now); len(got) > 0 || err != nil {
		t.Errorf("got %d records (%v), want none", len(got), err)
	}
}

// A user can have tasks use the volume of another node. If that has none, it makes an empty one.
func TestVolumesMove(t *testing.T) {
	const other = "12D3KooWGXg32yrRxeESAyTxra3m9UgfqwbCn8ue9r2tieto12wW"
	v := nodetest.NewVolumeNode(t)
	v.Take(gossip.Record{Key: record.MemberKey(other), Value: []byte(`{"name":"n2","engine":"engineOfB"}`),
		Stamp: gossip.Stamp{Major: 1, Minor: 1, Writer: "b.b2"}})
	v.Award(1)
	v.MakeVolumes(1)
	recs, err := v.Volumes.Move(v.Key, api.Node{ID: other, Name: "n2"}, v.Now)
	if err != nil {
		t.Fatal(err)
	}
	v.Take(recs...)
	if copies, _ := status.Volumes(v.World(v.Now), "data"); len(copies) != 2 ||
		copies[0].NodeName != "n2" || !copies[0].Used || copies[1].Reason != "tasks use the volume on n2" {
		t.Errorf("after the move, the copies are %+v, want that of n2 first", copies)
	}
	if refusal := v.Award(2); refusal == nil || refusal.Code != bidding.CodeDataElsewhere {
		t.Errorf("after the move, the old node refuses with %+v, want %s", refusal, bidding.CodeDataElsewhere)
	}
}

// recordPin pins the slot to the node, for the directories that its first attempt writes to.
func recordPin(v *nodetest.VolumeNode) {
	f := v.Flow(action.RecordPin{Key: v.Key, Epoch: 1})
	for e := f.Resume(nil, v.Now); e != nil; e = f.Resume(nil, v.Now) {
		if store, ok := e.(*effect.Store); ok {
			v.Take(store.Records...)
		}
	}
}

// A task that has left a node does not find its old data there by chance.
func TestOldCopiesAreNamed(t *testing.T) {
	const second = "12D3KooWGXg32yrRxeESAyTxra3m9UgfqwbCn8ue9r2tieto12wW"
	for name, tt := range map[string]struct {
		volume    api.Volume
		says, fix string
	}{
		"a volume": {api.Volume{Type: "volume", Source: "data", Target: "/data"},
			"a has an old copy of the task's volume data, last used 112 days ago (2026-01-01)", "orch volume rm data --node a"},
		"a directory": {api.Volume{Type: "bind", Source: "/srv", Target: "/data"},
			"a has an old copy of the task's data (/srv), last used 112 days ago (2026-01-01)",
			"first move /srv on node a to another path"},
	} {
		v := nodetest.NewVolumeNode(t)
		spec := v.Table.Job("db").Spec
		spec.Volumes = []api.Volume{tt.volume}
		r, err := nodetest.NextRecord(v.Core, change.Replace(spec, api.WriteOptions{}), v.Now)
		if err != nil {
			t.Fatal(err)
		}
		if r != nil {
			v.Take(*r)
			v.JobRecord = *r
		}
		v.Take(gossip.Record{Key: record.MemberKey(second), Value: []byte(`{"name":"n2","engine":"engineOfB"}`),
			Stamp: gossip.Stamp{Major: 1, Minor: 1, Writer: "b.b2"}})
		v.Award(1)
		v.MakeVolumes(1)
		if tt.volume.Type == "bind" {
			recordPin(v)
		}
		v.ReportByStart(action.Report{Key: v.Key, Epoch: 1, State: api.Running,
			Container: &runtime.Container{ID: "x", State: runtime.Running, StartedAt: v.Now}}, v.Now)
		v.Take(v.Table.Outbox()...)
		move := func(to api.Node) error {
			recs, err := v.Volumes.Move(v.Key, to, v.Now)
			v.Take(recs...)
			return err
		}
		if err := move(api.Node{ID: second, Name: "n2"}); err != nil {
			t.Fatal(err)
		}
		v.Now = v.Now.Add(112 * 24 * time.Hour)
		if err := move(api.Node{}); err == nil || !strings.Contains(err.Error(), tt.says) ||
			!strings.Contains(err.(*api.Error).Hint, tt.fix) {
			t.Errorf("%s: moving the task to any node, while its own is lost: %+v, want %q and %q", name, err, tt.says, tt.fix)
		}
	}
}

func TestMoveThatIsWrittenAgainIsOneMove(t *testing.T) {
	c := nodetest.NewPrimary(t, 1, nil)
	c.Pass(time.Minute)
	c.SetAway("n1")
	k, to := c.Table.Job("db").Slot(0), api.Node{ID: nodetest.ID("n2"), Name: "n2"}
	taken := volumes.Promoted{SnapshotTimes: map[string]time.Time{"data": c.Now}, WrittenPriorities: map[string]int{}}
	for _, want := range []int{2, 0} {
		recs, err := c.Volumes.MoveToCopy(k, to, taken, c.Now)
		if err != nil || len(recs) != want {
			t.Fatalf("got %d records, %v; want %d", len(recs), err, want)
		}
		c.Take(recs...)
	}
}
