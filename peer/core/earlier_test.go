package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// After a failed update, the copy that still runs becomes the next attempt, and has nothing more to prove: if it
// crashes soon, that is no sign that the earlier form of the job does not work either.
func TestEarlierCopyGoesOn(t *testing.T) {
	s := newSafe(t)
	s.now = s.now.Add(time.Hour)
	good := s.Job("web").Hash
	put(t, s.Core, s.table, replacing(func(j *api.Job) { j.Command = []string{"bad"} })(s.Core), s.now)
	since := s.now.Add(-time.Minute)
	failed := record.Assignment{
		State: api.Failed, Hash: s.Job("web").Hash, Replaces: good, StartedAt: s.now,
		Key: s.Job("web").Slot(0), Stamp: gossip.Stamp{Major: 2, Mid: "b", Writer: "b.b1"},
		Earlier: &record.Earlier{Epoch: 1, Node: "a", Hash: good, ContainerID: "c1", StartedAt: since, HealthyAt: since},
	}
	learn(t, s.Core, s.table, &failed, s.now)
	r := put(t, s.Core, s.table, change.Of(action.RollBack{Job: "web", ETag: s.Job("web").ETag, Why: "it crashed"}), s.now)
	award := bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 3}}}
	s.SetContainers([]action.Container{{Driver: "fake", Container: runtime.Container{
		ID: "c1", State: runtime.Running, StartedAt: since, Health: runtime.Healthy,
		Labels: runtime.Labels{Job: "web", Incarnation: s.Job("web").Incarnation(), Epoch: 1, Node: "a", Boot: "b1", TemplateHash: good},
	}}}, nil, s.now)
	accepted, refusals := s.Accept("b", award, r, nil, s.now)
	if len(accepted) != 1 {
		t.Fatalf("the node refuses the slot: %+v", refusals)
	}
	for range 3 {
		s.now = s.now.Add(time.Second)
		if actions := turn(s.Core, s.now); len(actions) > 0 {
			t.Errorf("the node wants to %v, want nothing", actions)
		}
	}
	if a := s.Slot(failed.Key); a.State != api.Running || a.ContainerID != "c1" || a.Replaces != "" || a.Earlier != nil {
		t.Errorf("the record is %+v, want it to run in c1, and to be good", a)
	}
}
