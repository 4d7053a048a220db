package core_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

// The volume becomes a copy between the award and the start, as it may before any restart in place.
func TestStartPassesTheGate(t *testing.T) {
	v := nodetest.NewVolumeNode(t)
	v.Award(1)
	v.MakeVolumes(1)
	own := *v.Volumes.OwnRecord("data")
	own.BecomeCopy()
	own.Stamp.Minor++
	r, err := own.Record(v.Now)
	if err != nil {
		t.Fatal(err)
	}
	v.Take(r)
	f := v.Flow(action.Start{Key: v.Key, Epoch: 1})
	for f.Resume(nil, v.Now) != nil {
		v.Take(v.Table.Outbox()...)
	}
	if got := v.Table.Slot(v.Key); got.State != api.Stopped {
		t.Errorf("got the state %s (%s), want %s", got.State, got.Reason, api.Stopped)
	}
}
