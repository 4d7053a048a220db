package core_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A node that accepts a slot notes on which published ports the copy before it answers.
func TestAcceptNotesPublishedPorts(t *testing.T) {
	port := func(published, target int, protocol string) api.Port {
		return api.Port{Published: published, Target: target, Protocol: protocol, Mode: api.PortIngress}
	}
	for name, tt := range map[string]struct {
		before func(*record.Assignment) // how the copy runs before it
		update func(*api.Job)
		want   string
		trial  bool // the new copy is on trial
	}{
		"it answers on one of them": {nil, nil, "80", true},
		"it answers on both":        {func(a *record.Assignment) { a.Listens = "8080 8443" }, nil, "80 443", true},
		"it answers nowhere":        {func(a *record.Assignment) { a.Listens = "22" }, nil, "", false},
		"it has not proved itself":  {func(a *record.Assignment) { a.Listens, a.Replaces, a.RequiredPorts = "", "older", "443" }, nil, "443", true},
		"it has failed":             {func(a *record.Assignment) { a.State, a.Replaces, a.RequiredPorts = api.Failed, "older", "443" }, nil, "443", true},
		"the ports lead elsewhere":  {nil, func(j *api.Job) { j.Ports[0].Target = 9090 }, "80", true},
		"the old copy stops first":  {func(a *record.Assignment) { a.State, a.RequiredPorts = api.Stopped, "80" }, func(j *api.Job) { j.Update.Order = api.StopFirst }, "", false},
	} {
		s := newServices(t)
		j := s.job("site", "", func(j *api.Job) {
			j.Ports = []api.Port{port(80, 8080, "tcp"), port(443, 8443, "tcp")}
			j.Update.Monitor = new(api.Duration)
		})
		s.runs(j, "b", func(a *record.Assignment) {
			if a.Listens = "8080"; tt.before != nil {
				tt.before(a)
			}
		})
		spec := j.Spec.Spec()
		if spec.Command = []string{"new"}; tt.update != nil {
			tt.update(&spec)
		}
		r := put(t, s.core, s.table, change.Replace(spec, api.WriteOptions{}), s.now)
		award := bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 3}}}
		if accepted, refusals := s.core.Accept("b", award, r, nil, s.now); len(accepted) != 1 {
			t.Fatalf("%s: the node refuses the slot: %+v", name, refusals)
		}
		if a := s.core.Slot(j.Slot(0)); a.RequiredPorts != tt.want || (a.Replaces != "") != tt.trial {
			t.Errorf("%s: the ports to answer are %q, and it replaces %q; want %q, and a trial: %v", name, a.RequiredPorts, a.Replaces, tt.want, tt.trial)
		}
	}
}
