package core_test

import (
	"errors"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/runtime"
)

// create carries out the flow that creates the volume "data" on the node.
func (v *vault) create(t *testing.T) (err error) {
	t.Helper()
	f := v.CreateVolume("fake", v.job0().Volumes[0], "", func(fault error) { err = fault })
	for e := f.Resume(nil, v.now); e != nil; e = f.Resume(nil, v.now) {
		switch e := e.(type) {
		case *effect.MakeVolume:
			e.Made = runtime.Volume{Made: e.Incarnation}
		case *effect.Store:
			v.take(e.Records...)
		}
	}
	return err
}

func (v *vault) job0() *api.Job { return &v.Job("db").Spec }

// A volume that somebody has created stays, also if no task ever comes to run with it.
func TestCreateVolume(t *testing.T) {
	v := newVault(t)
	if err := v.create(t); err != nil {
		t.Fatal(err)
	}
	if refused := v.award(1); refused != nil {
		t.Fatalf("the node with the volume refuses the task: %v", refused)
	}
	v.Report(action.Report{Key: v.slot, Epoch: 1, State: api.Failed, Reason: "its port is taken"}, v.now)
	v.take(v.Outbox()...)
	if all, err := status.Volumes(v.World(v.now), "data"); err != nil || len(all) != 1 || !all[0].Used {
		t.Errorf("after a task that did not start, the volume is %+v, %v", all, err)
	}
	if err := v.create(t); err != nil {
		t.Errorf("creating it again: %v", err)
	}
}

func TestCreateVolumeElsewhere(t *testing.T) {
	v := newVault(t)
	other := record.VolumeKey{Name: "data", Engine: "engineOfB"}
	v.take(gossip.Record{Key: other.Record(), Value: []byte(`{"node":"b","name":"b","driver":"local"}`), Stamp: gossip.Stamp{Major: 5, Minor: 1, Writer: "b"}, Time: v.now.UnixMilli()})
	if err := v.create(t); !errors.As(err, new(action.ElsewhereError)) {
		t.Errorf("with a volume of that name on another node: %v", err)
	}
}
