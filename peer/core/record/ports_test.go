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
