package docker_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

// TestInterrupted restarts engines whose containers exit with 0 when they are asked to end.
// One engine is a whole machine, with a default network. The other has no network.
func TestInterrupted(t *testing.T) {
	t.Parallel()
	for name, cfg := range map[string]dockertest.SecondConfig{"machine": {Machine: "m1"}, "no network": {}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, engine := secondRig(t, cfg)
			open := func() *docker.Driver {
				return newDriver(t, docker.Config{Host: engine.Host(), Cluster: r.cluster, Node: node, Key: key})
			}
			start := func(job string, steps ...string) string { return r.start(t, r.spec(job, steps...)).ID }
			ended := func(what string, d runtime.Driver, id string, interrupted bool) {
				t.Helper()
				if c := drivertest.AwaitExit(t, d, id); c.ExitCode != 0 || c.Interrupted != interrupted {
					t.Errorf("%s: it ended with %d, interrupted %t, want 0 and %t", what, c.ExitCode, c.Interrupted, interrupted)
				}
			}
			done := start("done", "exit", "0")
			ended("by itself", r, done, false)
			ended("by itself, as another agent sees it", open(), done, false)

			polite := start("polite", "obey", "0", "out", "ready", "sleep")
			slow := r.spec("slow", "ignore", "out", "ready", "sleep") // the engine waits for it
			slow.Labels.StopTimeout = api.Duration(3 * time.Second)
			for _, id := range []string{polite, r.start(t, slow).ID} {
				r.awaitTexts(t, id, 1) // it handles signals
			}
			ctx, cancel := context.WithCancel(t.Context())
			watched := make(chan error, 1)
			go func() { watched <- look(ctx, r.Driver, polite) }()
			engine.Stop()
			engine.Start()
			ended("stopped with the engine", r, polite, true)
			ended("stopped with the engine, as another agent sees it", open(), polite, true)
			cancel()
			if err := <-watched; err != nil {
				t.Error(err)
			}
			ended("by itself before that, as who saw it says", r, done, false)
			ended("by itself before that, as another agent sees it", open(), done, true)
			ended("by itself, after that", r, start("after", "exit", "0"), false)

			polite = start("crash", "obey", "0", "out", "ready", "sleep")
			r.awaitTexts(t, polite, 1) // it handles signals
			engine.Kill()
			engine.Start() // it ends what has outlived it
			ended("stopped after a crash of the engine", open(), polite, true)
		})
	}
}

// look lists containers without a pause until ctx ends. It fails if the container id has
// exited and does not count as interrupted.
func look(ctx context.Context, d runtime.Driver, id string) error {
	for ctx.Err() == nil {
		list, err := d.List(ctx)
		if err != nil {
			continue // nobody said anything
		}
		for _, c := range list {
			if c.ID == id && c.State == runtime.Exited && !c.Interrupted {
				return fmt.Errorf("while the engine stopped it was %+v, want no word, or that it was interrupted", c)
			}
		}
	}
	return nil
}
