package record_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

func TestProcessHasOnlyThePortsThatItOpened(t *testing.T) {
	spec := api.Job{Driver: "process", Domains: []api.Domain{{Name: "a.lan", Port: 81}}, Ports: []api.Port{{Published: 82}}}
	if got, want := record.ProcessPorts(&spec), []uint16{81, 82}; !slices.Equal(got, want) {
		t.Errorf("got the ports %v to watch, want %v", got, want)
	}

	for want, unopened := range map[string][]uint16{"81 82": nil, "81": {82}, "82": {81}, "": {81, 82}} {
		container := &runtime.Container{Labels: runtime.Labels{Ports: spec.Ports}, Unopened: unopened}
		if got := new(record.Assignment).OpenPortsOf(&record.Job{Spec: spec}, container); got != want {
			t.Errorf("with %v unopened: got the open ports %q, want %q", unopened, got, want)
		}
	}
}

func TestNamedPortsAreListedAmongMany(t *testing.T) {
	container := &runtime.Container{}
	for port := range uint16(150) {
		container.Listens = append(container.Listens, 9000+port)
	}
	spec := api.Job{
		Ports:   []api.Port{{Published: 80, Target: 9149, Mode: api.PortIngress}},
		Domains: []api.Domain{{Name: "shop.example", Port: 9120}},
	}

	got := record.ParsePorts(new(record.Assignment).OpenPortsOf(&record.Job{Spec: spec}, container))
	if len(got) != 100 || got[0] != 9000 || got[98] != 9120 || got[99] != 9149 {
		t.Errorf("got %v, want the lowest 98 ports, 9120 and 9149", got)
	}
}
