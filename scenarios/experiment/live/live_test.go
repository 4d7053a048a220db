package live_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/experiment/live"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

// orchBinary returns the program of the nodes, or skips the test.
func orchBinary(t *testing.T) string {
	t.Helper()
	testkit.Integration(t)
	binary := os.Getenv("ORCH_BIN")
	if binary == "" {
		t.Skip("starts real nodes of the program that ORCH_BIN names; make test-all sets it")
	}
	return binary
}

// try runs the steps of an experiment once, with three nodes.
func try(ctx context.Context, t *testing.T, steps string) ([]results.Event, error) {
	t.Helper()
	binary := orchBinary(t)
	f, err := experiment.Parse("test", "question: x\nsteps:\n"+steps)
	testkit.Must(t, err)
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	events, err := live.Run(ctx, live.Config{Binary: binary, Driver: f.Driver(), Network: f.NeedsNetwork() != "", Log: t.Output()},
		f.Cases()[0], rand.New(rand.NewPCG(1, 1)))
	if left, _ := os.ReadDir(tmp); len(left) > 0 {
		t.Errorf("the run left %v", left)
	}
	return events, err
}

func TestRun(t *testing.T) {
	events, err := try(t.Context(), t, `
  - run: {name: web, replicas: 3}
  - wait: {job: web, is: running}
  - freeze: the node with most tasks of web
  - wait: {job: web, is: running}
  - heal
  - update: {job: web, monitor: 100ms}
  - wait: {job: web, is: running}
  - kill: the coordinator of web
  - wait: {job: web, is: running}
  - restart: all that are down
  - restart: all, in turn
  - join: 1
  - drain: n2
  - scale: {job: web, replicas: 4}
  - wait: {job: web, is: running}
  - remove: web
  - wait: {job: web, is: gone}
`)
	testkit.Must(t, err)
	got := results.Measure(events)

	// An agent may restart before any node reports it.
	restart := slices.IndexFunc(events, func(e results.Event) bool { return e.What == results.LabRestart })
	got["noticed"] = results.Measure(events[:restart])["noticed"]
	for _, name := range []string{"noticed", "repaired", "started", "task-seconds lost", "moves"} {
		if v := got[name]; v < 0 || v > 60 || name != "repaired" && v == 0 {
			t.Errorf("%s is %v, want more than 0 and less than a minute", name, v)
		}
	}
}

// With one server, that is the relay between the two homes.
func TestRelay(t *testing.T) {
	if err := live.Lacks(experiment.File{NAT: true}); err != nil {
		t.Skip(err)
	}
	events, err := try(t.Context(), t, "  - kill: a relay\nnat: true\nprofile: lan\n")
	testkit.Must(t, err)
	i := slices.IndexFunc(events, func(e results.Event) bool { return e.What == results.LabKill })
	if i < 0 || !slices.Equal(events[i].Nodes, []string{"n1"}) {
		t.Errorf("got the events %v, want that n1 is killed", events)
	}
}

// What is not repaired in time is a result. A step that cannot be done is an error.
func TestErrors(t *testing.T) {
	_, err := try(t.Context(), t, "  - run: {name: web, replicas: 200, cpus: 1}\n  - wait: {job: web, is: running, within: 1s}\n")
	if !errors.As(err, new(*live.Unfinished)) {
		t.Errorf("tasks that fit nowhere: got %v, want an Unfinished", err)
	}
	_, err = try(t.Context(), t, "  - kill: n9\n")
	var step *live.StepError
	if !errors.As(err, &step) || step.Step.Line != 3 || !strings.Contains(err.Error(), "node n9 not found") {
		t.Errorf("kill n9: got %v, want a StepError of line 3", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if _, err = try(ctx, t, "  - wait: 1h\n"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a run that is ended: got %v, want %v", err, context.DeadlineExceeded)
	}
}

// Visitors lose requests while the agent of their node restarts. A power cut takes a timeout to repair.
func TestVisit(t *testing.T) {
	if err := live.Lacks(experiment.File{NAT: true}); err != nil {
		t.Skip(err)
	}
	events, err := try(t.Context(), t, `
  - run: {name: web, replicas: 4}
  - wait: {job: web}
  - visit: {job: web, rate: 50}
  - wait: 500ms
  - unplug: n3
  - wait: {job: web}
  - restart: n1, n2
profile: lan
`)
	testkit.Must(t, err)

	first := slices.IndexFunc(events, func(e results.Event) bool { return e.What == results.LabRequests })
	if first < 0 || events[first].Failed == events[first].Requests {
		t.Fatalf("got the events %v, want successful requests at first", events)
	}
	if got := results.Measure(events)[experiment.FailedRequests]; got == 0 {
		t.Errorf("got %v failed requests, want some", got)
	}

	// After a crash, the repair would take milliseconds.
	restart := slices.IndexFunc(events, func(e results.Event) bool { return e.What == results.LabRestart })
	if got := results.Measure(events[:restart])["repaired"]; got < 0.5 || got == results.Never {
		t.Errorf("the power cut was repaired after %v s, want half a second or more", got)
	}
}

// On links that were always slow, only gossip finds a dead node.
func TestSlowReachesTheFailureDetector(t *testing.T) {
	s := newScript(t)
	s.step("slow: {node: all, by: 40ms}")
	s.step("unplug: n3")

	var got []string
	for _, e := range s.run(3) {
		if slices.Equal(e.Nodes, []string{"n3"}) {
			got = append(got, e.What)
		}
	}
	if slices.Contains(got, "node.silent") || !slices.Contains(got, "node.failed") {
		t.Errorf("got the events %v, want node.failed without node.silent", got)
	}
}

// Without network namespaces, unplug freezes the node, and restart still brings it back. The jobs are of all three types.
func TestUnplugFallsBack(t *testing.T) {
	events, err := try(t.Context(), t, `
  - run: {name: web, replicas: 3}
  - run: {spec: {name: each, type: global, driver: process}}
  - run: {spec: {name: once, type: batch, driver: process, command: ["true"]}}
  - wait: {job: web}
  - wait: {job: each}
  - wait: {job: once}
  - unplug: n1
  - wait: {job: web, is: running once}
  - restart: all that are down
  - wait: {job: each}
  - unplug: n2
  - wait: {job: web}
`)
	testkit.Must(t, err)

	r := results.Result{Runs: []results.Run{{Events: events}}}
	if got, want := r.Conditions(), "freeze instead of unplug"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := results.Measure(events)["repaired"]; got == results.Never {
		t.Errorf("got the repair time %v, want a finite one", got)
	}
}
