package volumes_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/runtime"
)

// A job keeps its volume if the node that removed that did not know the job. A job that was created after the
// removal starts without the old data.
func TestAJobWinsOverARemoval(t *testing.T) {
	for _, tt := range []struct {
		name   string
		anew   bool // the job is removed, and created again after the volume
		volume bool // the volume stays
	}{{"the removal did not know the job", false, true}, {"the job is newer than the removal", true, false}} {
		v := nodetest.NewVolumeNode(t)
		v.Award(1)
		v.MakeVolumes(1)
		v.ReportByStart(action.Report{Key: v.Key, Epoch: 1, State: api.Running,
			Container: &runtime.Container{ID: "x", State: runtime.Running, StartedAt: v.Now}}, v.Now)
		v.Take(v.Table.Outbox()...)
		gone, _ := v.Replica.Get("v/data/" + nodetest.OwnEngine)
		gone.Stamp.Mid, gone.Stamp.Writer, gone.Removed = "removed", "b.b2", true
		spec := v.Table.Job("db").Spec
		if tt.anew {
			r, err := nodetest.NextRecord(v.Core, change.Remove("db", api.WriteOptions{}), v.Now)
			if err != nil {
				t.Fatal(err)
			}
			v.Take(*r, gone)
			nodetest.Create(t, v.Core, v.Replica, spec, v.Now)
		}
		v.Take(gone)
		discards := 0
		for range 3 {
			v.Now = v.Now.Add(10 * time.Second)
			for _, a := range nodetest.Tick(v.Core, v.Now) {
				if _, ok := a.(action.Discard); ok {
					discards++
				}
			}
			v.Take(v.Table.Outbox()...)
		}
		if copies, err := status.Volumes(v.World(v.Now), "data"); (len(copies) == 1) != tt.volume || (discards == 0) != tt.volume {
			t.Errorf("%s: the node deletes the volume %d times, and lists %+v, %v; want it to stay: %v",
				tt.name, discards, copies, err, tt.volume)
		}
	}
}

func TestRemovedVolumesAreDeleted(t *testing.T) {
	v := nodetest.NewVolumeNode(t)
	v.Award(1)
	v.MakeVolumes(1)
	if _, err := v.Volumes.RemoveVolume("data", "", v.Now); api.CodeOf(err) != api.VolumeInUse {
		t.Errorf("removing a volume of a job: %v, want %s", err, api.VolumeInUse)
	}
	nodetest.Put(t, v.Core, v.Replica, change.Remove("db", api.WriteOptions{}), v.Now)
	recs, err := v.Volumes.RemoveVolume("data", "", v.Now)
	if err != nil {
		t.Fatal(err)
	}
	v.Take(recs...)
	discards := func() (out []action.Discard) {
		v.Now = v.Now.Add(10 * time.Second)
		for _, a := range nodetest.Tick(v.Core, v.Now) {
			if d, ok := a.(action.Discard); ok {
				out = append(out, d)
			}
		}
		return out
	}
	first, again := discards(), discards()
	if len(first) != 1 || first[0].Volume.Name != "data" || len(again) != 1 {
		t.Fatalf("the node deletes %v, and while a container has the volume, %v", first, again)
	}
	if left := v.Volumes.Undeleted(); len(left) != 1 || left[0] != again[0] {
		t.Errorf("before the node leaves, it has to delete %v, want %v", left, again)
	}
	v.Volumes.NoteDiscarded(again[0], v.Now)
	if len(discards()) != 0 || len(v.Volumes.Undeleted()) != 0 {
		t.Error("the node deletes a volume again that is gone")
	}
	if _, err := status.Volumes(v.World(v.Now), "data"); api.CodeOf(err) != api.VolumeNotFound {
		t.Errorf("the removed volume is listed: %v", err)
	}
}
