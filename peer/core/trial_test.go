package core_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A new copy has to listen on the published ports on which the copy before it does.
func TestNewCopyAnswersOnPublishedPorts(t *testing.T) {
	// next has a copy run that follows another one, which answers on port 80.
	next := func(ran time.Duration, listens, replaces string, change func(*localWorld)) func(*localWorld) {
		return func(w *localWorld) {
			w.job.Spec.Ports = []api.Port{{Published: 80, Target: 8080, Mode: api.PortIngress}, {Published: 443, Target: 8443}, {Published: 80, Target: 53, Protocol: "udp"}}
			a, h := w.running(3, "c3"), w.held("c3", 3, runtime.Running)
			a.Listens, a.RequiredPorts, a.Replaces, a.StartedAt = listens, "80 22", replaces, w.Now.Add(-ran)
			a.Earlier = &record.Earlier{Epoch: 2, Node: "other", ContainerID: "c2", Hash: "x", Listens: "8080 9000"}
			if replaces == "" {
				a.Earlier.Hash = a.Hash
			}
			h.StartedAt, h.Address = a.StartedAt, netip.MustParseAddr("10.0.0.2") // the driver has not looked again
			if change != nil {
				change(w)
			}
		}
	}
	good := []string{"report web.0@3 running [c3]"}
	runLocal(t, []localTest{
		{"a new form listens", next(time.Minute, "8080", "x", nil), good},
		{"a new form listens elsewhere", next(4*time.Minute, "8443", "x", nil), nil},
		{"a new form listens elsewhere for longer than its start timeout", next(6*time.Minute, "8443", "x", nil),
			[]string{"report web.0@3 failed: did not listen on port 8080, which its job publishes, within its start timeout [c3] (failed)"}},
		{"the job does not publish the port any more", next(time.Minute, "8443", "x", func(w *localWorld) { w.job.Spec.Ports = w.job.Spec.Ports[1:] }), good},
		{"the job leads the port elsewhere now", next(time.Minute, "8443", "x", func(w *localWorld) { w.job.Spec.Ports[0].Target = 8443 }), good},
		{"it is paused", next(6*time.Minute, "8443", "x", func(w *localWorld) {
			w.Slots[w.job.Slot(0)].Reason, w.Containers[0].Reason = runtime.Paused, runtime.Paused
		}), nil},
		{"the same form on another node listens elsewhere", next(4*time.Minute, "8443", "", nil), nil},
		{"the same form has had its start timeout", next(6*time.Minute, "8443", "", nil), good},
		{"the same form lacks a port that is not published", next(time.Minute, "8080", "", nil), good},
	})
}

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
