package live_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

// Jobs keep arriving after the loss of the node that took them. Only n2 is both large enough for them and in their zone.
func TestArrivals(t *testing.T) {
	events, err := try(t.Context(), t, `
  - arrive: {name: work, rate: 5/s, jobs: 6, duration: 200ms, cpus: 6, constraints: node.labels.zone==b}
  - unplug: 0
  - wait: 500ms
  - kill: n1
nodes:
  - {cpus: 8, labels: {zone: a}}
  - {cpus: 8, labels: {zone: b}}
  - {labels: {zone: b}}
`)
	testkit.Must(t, err)

	var faults []string
	for _, e := range events {
		if e.IsFault() {
			faults = append(faults, e.What)
		}
		if e.What == "task.running" && strings.Join(e.Nodes, ",") != "n2" {
			t.Errorf("%s ran on %v, want n2", e.Task, e.Nodes)
		}
	}
	if want := []string{results.LabKill}; !slices.Equal(faults, want) {
		t.Errorf("got the faults %v, want %v", faults, want)
	}
	if got := len(results.Tasks(events)); got != 6 {
		t.Errorf("got %d tasks, want 6", got)
	}
	if got := results.Measure(events)[experiment.ResponseRatio]; got < 1 || got == results.Never {
		t.Errorf("got %v times the ideal response time, want a finite ratio of at least 1", got)
	}
}
