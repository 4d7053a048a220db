package live

import (
	"reflect"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

// The service fills n1. The batch task loses n2 after a second, and has to wait for its return.
func TestIdealLosesTheSameNode(t *testing.T) {
	const text = "question: x\nnodes: 2\nsteps:\n- run: {name: web, cpus: 4}\n- arrive: {name: a, rate: 1, jobs: 1, duration: 5s}\n"
	events := []results.Event{
		{What: results.LabReady, Nodes: []string{"n1", "n2"}},
		{What: results.LabAsked, Job: "web", Tasks: 1},
		{At: 1, What: results.LabAsked, Job: "a-1", Tasks: 1},
		{At: 2, What: results.LabUnplug, Nodes: []string{"n2"}},
		{At: 9, What: results.LabStarted, Nodes: []string{"n2"}},
	}
	ideal := func(more string, events []results.Event) ([]results.Event, error) {
		f, err := experiment.Parse("test", text+more)
		testkit.Must(t, err)
		return idealEvents(f.Cases()[0], events)
	}

	got, err := ideal("", events)
	testkit.Must(t, err)
	if want := []results.Event{{What: results.LabIdeal, Job: "a-1", Task: "a-1.0", Waited: 7, Responded: 13}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}

	if got, err := ideal("", events[:4]); err == nil {
		t.Errorf("n2 stays down: got %+v, want an error", got)
	}
	for _, step := range []string{"- drain: n1", "- run: {name: b, priority: 1}", "- run: {name: b, type: batch, command: own}"} {
		if got, err := ideal(step, events); err == nil {
			t.Errorf("%s: got %+v, want an error", step, got)
		}
	}
}
