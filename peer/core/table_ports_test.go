package core_test

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// The old task listens on ports 8080 and 9100. Its record says nothing of domains, as with release 0.4.0.
func TestUpdateHasToServeItsDomains(t *testing.T) {
	parse := func(text string) []api.Domain {
		d, err := api.ParseDomain(text)
		testkit.Must(t, err)
		return []api.Domain{d}
	}
	for name, tt := range map[string]struct {
		before, after, listens string
		missing, target        int // the port that keeps the new task from being good, or else that of its requests
	}{
		"only metrics":                 {"x.lan:8080", "x.lan:8080", "9100", 8080, 0},
		"the same port":                {"x.lan:8080", "x.lan:8080", "8080", 0, 8080},
		"another port, not opened":     {"x.lan:8080", "x.lan:3000", "8080", 3000, 0},
		"the old task did not serve":   {"x.lan:1", "x.lan:1", "9100", 0, 0},
		"the domain is not kept":       {"x.lan:8080", "y.lan:8080", "9100", 0, 0},
		"no port, and only metrics":    {"x.lan", "x.lan", "9100", 8080, 0},
		"no port, and a lower one too": {"x.lan", "x.lan", "2112 8080", 0, 8080},
		"no port, and port 80":         {"x.lan", "x.lan", "80", 0, 80},
		"the new port is named":        {"x.lan", "x.lan:3000", "3000", 0, 3000},
	} {
		c := nodetest.NewWatched(t, 0)
		c.Pass(time.Second)
		s := &nodetest.ServiceNode{Node: c.Node}
		j := s.AddJob("site", "", func(j *api.Job) { j.Domains, j.Update.Monitor = parse(tt.before), new(api.Duration) })
		s.Runs(j, "b", func(a *record.Assignment) { a.OpenPorts = "8080 9100" })
		spec := j.Spec.Spec()
		spec.Command, spec.Domains = []string{"new"}, parse(tt.after)
		r := nodetest.Put(t, s.Core, s.Replica, change.Replace(spec, api.WriteOptions{}), s.Now)
		award := bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 3}}}
		if accepted, refusals := s.Bidder.Accept("b", award, r, nil, s.Now); len(accepted) != 1 {
			t.Fatalf("%s: the node refuses the slot: %+v", name, refusals)
		}
		a := s.Table.Slot(j.Slot(0))
		a.State, a.OpenPorts = api.Running, tt.listens
		if got := a.MissingPort(&spec); got != tt.missing || got != 0 && a.Good() {
			t.Errorf("%s: it misses port %d and is good: %t; want port %d", name, got, a.Good(), tt.missing)
		}
		w, target := s.World(s.Now), 0
		for _, d := range domains.Targets(w, domains.Sites(w)[0].Routes[0]) {
			target = cmp.Or(target, domains.Target(d, api.ServiceTask{Ready: true, Ports: record.ParsePorts(tt.listens)}))
		}
		if tt.missing == 0 && target != tt.target {
			t.Errorf("%s: requests go to port %d, want %d", name, target, tt.target)
		}
	}
}

// The old task is released before the new one is placed. That opens only a port for metrics, and is then replaced in turn.
func TestDomainKeepsItsPortThroughAStop(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.Pass(time.Second)
	s := &nodetest.ServiceNode{Node: c.Node}
	domain, err := api.ParseDomain("x.lan")
	testkit.Must(t, err)
	j := s.AddJob("site", "", func(j *api.Job) { j.Domains = []api.Domain{domain} })
	s.Runs(j, string(s.World(s.Now).Self), func(a *record.Assignment) { a.OpenPorts = "8080" })
	k := j.Slot(0)
	for _, version := range []string{"second", "third"} {
		spec := j.Spec.Spec()
		spec.Command = []string{version}
		r := nodetest.Put(t, s.Core, s.Replica, change.Replace(spec, api.WriteOptions{}), s.Now)
		epoch := s.Table.Slot(k).Epoch()
		s.Tasks.Release(action.Release{Key: k, Epoch: epoch, Job: r.Stamp}, s.Now)
		s.Report(action.Report{Key: k, Epoch: epoch, State: api.Stopped, Container: &runtime.Container{}}, s.Now)
		award := bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: epoch, Slots: []bidding.AwardSlot{{Epoch: epoch + 1}}}
		if accepted, refusals := s.Bidder.Accept("b", award, r, nil, s.Now); len(accepted) != 1 {
			t.Fatalf("the node refuses the %s version: %+v", version, refusals)
		}
		metrics := &runtime.Container{State: runtime.Running, Listens: []uint16{9100}}
		s.Report(action.Report{Key: k, Epoch: epoch + 1, State: api.Running, Proven: true, Container: metrics}, s.Now)
		if a := s.Table.Slot(k); !a.Good() || !a.BlocksUpdate(s.Table.Job("site")) {
			t.Errorf("the %s version: got %+v, want a good task that holds up its update", version, a)
		}
		w := s.World(s.Now)
		if got, want := domains.Targets(w, domains.Sites(w)[0].Routes[0]), []api.Domain{{Port: 80}, {Port: 8080}}; !slices.Equal(got, want) {
			t.Errorf("the %s version: requests go to %+v, want %+v", version, got, want)
		}
	}
}
