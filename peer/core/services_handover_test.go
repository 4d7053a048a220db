package core_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// The record of a task says on which ports it listens. Without the network of the services, those are
// the ports that it publishes.
func TestRecordSaysWhereATaskListens(t *testing.T) {
	ports := []api.Port{{Published: 53, Protocol: "udp"}, {Target: 8080, Published: 80}, {Published: 25}}
	inside := netip.MustParseAddr("10.0.0.2")
	many := make([]uint16, 300)
	for i := range many {
		many[i] = uint16(i + 1)
	}
	for name, tt := range map[string]struct {
		change func(*runtime.Container)
		want   int // how many ports, or -1 if the record need not change
	}{
		"not in the network":     {func(c *runtime.Container) { c.Labels.Ports = ports }, 2},
		"nothing is known yet":   {func(c *runtime.Container) { c.Address, c.Labels.Ports = inside, ports }, -1},
		"no port is open":        {func(c *runtime.Container) { c.Address, c.Listens = inside, []uint16{} }, 0},
		"the same port as noted": {func(c *runtime.Container) { c.Address, c.Listens = inside, []uint16{7} }, -1},
		"hundreds of ports":      {func(c *runtime.Container) { c.Address, c.Listens = inside, many }, 100},
	} {
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		s := newServices(t)
		j := s.core.Job("web")
		s.runs(j, "a", func(a *record.Assignment) { a.ContainerID, a.PID, a.Listens, a.StartedAt = "c2", 5, "7", now })
		h := action.Container{Driver: "fake", Container: runtime.Container{
			ID: "c2", State: runtime.Running, PID: 5, StartedAt: now, Labels: runtime.Labels{Job: "web", Incarnation: j.Incarnation(), Epoch: 2, Node: "a", TemplateHash: j.Hash},
		}}
		tt.change(&h.Container)
		s.core.SetContainers([]action.Container{h}, nil, now)
		before := s.core.Slot(j.Slot(0)).Stamp
		turn(s.core, s.now)
		a := s.core.Slot(j.Slot(0))
		got := len(s.find("web").Ports)
		if a.Stamp == before {
			got = -1
		}
		if got != tt.want {
			t.Errorf("%s: the record names %q, %d ports; want %d", name, a.Listens, got, tt.want)
		}
	}
}
