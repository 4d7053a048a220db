package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// After a failed update, the copy that still runs becomes the next attempt, and has nothing more to prove: if it
// crashes soon, that is no sign that the earlier form of the job does not work either.
func TestEarlierCopyGoesOn(t *testing.T) {
	s := nodetest.New(t)
	s.Now = s.Now.Add(time.Hour)
	good := s.Table.Job("web").Hash
	nodetest.Put(t, s.Core, s.Replica, nodetest.Replacing(func(j *api.Job) { j.Command = []string{"bad"} })(s.Core), s.Now)
	since := s.Now.Add(-time.Minute)
	failed := record.Assignment{
		State: api.Failed, Hash: s.Table.Job("web").Hash, ReplacedHash: good, StartedAt: s.Now,
		Key: s.Table.Job("web").Slot(0), Stamp: gossip.Stamp{Major: 2, Mid: "b", Writer: "b.b1"},
		OldInstance: &record.OldInstance{Epoch: 1, Node: "a", Hash: good, ContainerID: "c1", StartedAt: since, HealthyAt: since},
	}
	nodetest.Learn(t, s.Core, s.Replica, &failed, s.Now)
	r := nodetest.Put(t, s.Core, s.Replica, change.Of(action.RollBack{Job: "web", ETag: s.Table.Job("web").ETag, Why: "it crashed"}), s.Now)
	award := bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 3}}}
	s.Machine.SetContainers([]action.Container{{Driver: "fake",
		ID: "c1", State: runtime.Running, StartedAt: since, Health: runtime.Healthy,
		Labels: runtime.Labels{
			Job: "web", Incarnation: s.Table.Job("web").Incarnation(), Epoch: 1, Node: "a", Boot: "b1", TemplateHash: good,
		}}}, nil, s.Now)
	accepted, refusals := s.Bidder.Accept("b", award, r, nil, s.Now)
	if len(accepted) != 1 {
		t.Fatalf("the node refuses the slot: %+v", refusals)
	}
	for range 3 {
		s.Now = s.Now.Add(time.Second)
		if actions := nodetest.Tick(s.Core, s.Now); len(actions) > 0 {
			t.Errorf("the node wants to %v, want nothing", actions)
		}
	}
	if a := s.Table.Slot(failed.Key); a.State != api.Running || a.ContainerID != "c1" || a.ReplacedHash != "" || a.OldInstance != nil {
		t.Errorf("the record is %+v, want it to run in c1, and to be good", a)
	}
}

// Two tasks in one network cannot listen on the same port. So the earlier copy of a task that uses the network of another
// one, or of the machine, ends first.
func TestGuestMakesRoom(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for network, want := range map[string]bool{"": false, "job:vpn": true, "host": true} {
		c, table, _ := nodetest.NewCore(t, now, &[]members.Member{{ID: "a", Boot: "b1"}})
		runs := func(j *record.Job, hash string) {
			a := record.Assignment{State: api.Running, Hash: hash, ContainerID: j.Spec.Name,
				StartedAt: now, Key: j.Slot(0), Stamp: gossip.Stamp{Major: 1, Mid: "a", Writer: "a.b1"}}
			nodetest.Learn(t, c, table, &a, now)
		}
		vpn, app := api.NewJob(), api.NewJob()
		vpn.Name, vpn.Driver = "vpn", "fake"
		app.Name, app.Driver, app.NetworkMode = "app", "fake", network
		app.Update.Order = api.StartFirst
		if network == "host" {
			app.NetworkMode, app.HostNamespaces = "", []string{"network"}
		}
		nodetest.Create(t, c, table, vpn, now)
		r := nodetest.Create(t, c, table, app, now)
		runs(c.Table.Job("vpn"), c.Table.Job("vpn").Hash)
		runs(c.Table.Job("app"), "old")
		c.Machine.SetContainers([]action.Container{{Driver: "fake",
			ID: "app", State: runtime.Running, StartedAt: now,
			Labels: runtime.Labels{Job: "app", Incarnation: c.Table.Job("app").Incarnation(),
				Epoch: 1, Node: "a", Boot: "b1", TemplateHash: "old"}}}, nil, now)
		accepted, refusals := c.Bidder.Accept("b",
			bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 2}}}, r, nil, now)
		if len(accepted) != 1 {
			t.Fatalf("with the network %q, the node refuses the slot: %+v", network, refusals[0])
		}
		if got := c.Table.Slot(c.Table.Job("app").Slot(0)).StopFirst; got != want {
			t.Errorf("with the network %q, the earlier copy stops first: %t, want %t", network, got, want)
		}
	}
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
		"it answers on both":        {func(a *record.Assignment) { a.OpenPorts = "8080 8443" }, nil, "80 443", true},
		"it answers nowhere":        {func(a *record.Assignment) { a.OpenPorts = "22" }, nil, "", false},
		"it has not proved itself":  {func(a *record.Assignment) { a.OpenPorts, a.ReplacedHash, a.RequiredPorts = "", "older", "443" }, nil, "443", true},
		"it has failed":             {func(a *record.Assignment) { a.State, a.ReplacedHash, a.RequiredPorts = api.Failed, "older", "443" }, nil, "443", true},
		"the ports lead elsewhere":  {nil, func(j *api.Job) { j.Ports[0].Target = 9090 }, "80", true},
		"the old copy stops first":  {func(a *record.Assignment) { a.State, a.RequiredPorts = api.Stopped, "80" }, func(j *api.Job) { j.Update.Order = api.StopFirst }, "80", false},
	} {
		s := nodetest.NewServiceNode(t, time.Now())
		j := s.AddJob("site", "", func(j *api.Job) {
			j.Ports = []api.Port{port(80, 8080, "tcp"), port(443, 8443, "tcp")}
			j.Update.Monitor = new(api.Duration)
		})
		s.Runs(j, "b", func(a *record.Assignment) {
			a.OpenPorts = "8080"
			if tt.before != nil {
				tt.before(a)
			}
		})
		spec := j.Spec.Spec()
		spec.Command = []string{"new"}
		if tt.update != nil {
			tt.update(&spec)
		}
		r := nodetest.Put(t, s.Core, s.Replica, change.Replace(spec, api.WriteOptions{}), s.Now)
		award := bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 3}}}
		if accepted, refusals := s.Bidder.Accept("b", award, r, nil, s.Now); len(accepted) != 1 {
			t.Fatalf("%s: the node refuses the slot: %+v", name, refusals)
		}
		if a := s.Table.Slot(j.Slot(0)); a.RequiredPorts != tt.want || (a.ReplacedHash != "") != tt.trial {
			t.Errorf("%s: the ports to answer are %q, and it replaces %q; want %q, and a trial: %v", name, a.RequiredPorts, a.ReplacedHash, tt.want, tt.trial)
		}
	}
}
