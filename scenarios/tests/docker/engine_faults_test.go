package docker_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerEngineRestarted stops the engines of two nodes and starts them again; the
// containers of one live on (live-restore). Meanwhile both nodes say why they take nothing.
// Afterwards every task runs once, and what lived on is untouched. A batch task that exits
// with 0 because its engine stops has not done its work, and runs again. Then an engine hangs
// for a while: its socket accepts, and nobody answers.
func TestDockerEngineRestarted(t *testing.T) {
	rig.Parallel(t)
	plain, live := secondEngine(t, dockertest.SecondConfig{}), secondEngine(t, dockertest.SecondConfig{LiveRestore: true})
	ctx, l := rig.StartDocker(t, 3, lab.Config{Engines: map[string]string{"n2": plain.Host(), "n3": live.Host()}})
	well, stopped, lived := l.Nodes()[0], l.Nodes()[1], l.Nodes()[2]
	work := rig.Boxes(t, "work", 3, "obey", "0", "out", "ready", "sleep")
	web := rig.Boxes(t, "web", 3)
	// a busy engine may not say in time that it has the image, and would get none
	work.Type, work.MaxPerNode, web.MaxPerNode = api.BatchJob, 1, 1
	jobs := map[string]int{rig.Submit(ctx, t, well, web).Name: 3, rig.Submit(ctx, t, well, work).Name: 3}
	for job, replicas := range jobs {
		rig.Settle(ctx, t, l, job, replicas, rig.EngineTime)
		if held := rig.On(ctx, t, well, job); held[stopped.ID()] == 0 || held[lived.ID()] == 0 {
			t.Fatalf("%s runs on %v, want some on each node", job, held)
		}
	}
	awaitOutput(ctx, t, l, well, rig.EngineTime, 3, "ready", "logs", "work") // then they handle signals
	strangers := map[*client.Client]string{}
	for _, engine := range []*client.Client{l.Engine(), plain.Client(), live.Client()} {
		strangers[engine] = sentinel(ctx, t, engine, nil)
	}
	always := container.UpdateConfig{RestartPolicy: container.RestartPolicy{Name: container.RestartPolicyAlways}}
	_, err := plain.Client().ContainerUpdate(ctx, strangers[plain.Client()], always) // its engine starts it again
	must(t, err)
	before := births(ctx, t, l)

	plain.Stop()
	live.Stop()
	for _, n := range []*lab.Node{stopped, lived} {
		awaitUsable(ctx, t, well, n, false, "there is no docker engine at unix://")
	}
	plain.Start()
	live.Start()
	for _, n := range []*lab.Node{stopped, lived} {
		awaitUsable(ctx, t, well, n, true, "")
	}
	for job, replicas := range jobs {
		rig.Settle(ctx, t, l, job, replicas, rig.EngineTime)
	}
	after := births(ctx, t, l)
	for what, born := range before {
		if what.node != stopped.ID() && after[what] != born {
			t.Errorf("%+v was started at %s and now at %q, want it left alone", what, born, after[what])
		}
	}

	plain.Freeze()
	awaitUsable(ctx, t, well, stopped, false, "is not responding")
	plain.Thaw()
	awaitUsable(ctx, t, well, stopped, true, "")
	for job, replicas := range jobs {
		rig.Settle(ctx, t, l, job, replicas, rig.EngineTime)
	}
	for engine, id := range strangers {
		intact(ctx, t, engine, id)
	}
	nothingLeft(ctx, t, l, "web", "work")
}

// TestDockerEngineCannotStart has an engine whose disk fills up. The tasks run on the other node in the
// end, and the reason is told.
func TestDockerEngineCannotStart(t *testing.T) {
	rig.Parallel(t)
	engine := secondEngine(t, dockertest.SecondConfig{Disk: 256 << 20})
	ctx, lab := rig.StartDocker(t, 2, lab.Config{Engines: map[string]string{"n2": engine.Host()}})
	well, hurt := lab.Nodes()[0], lab.Nodes()[1]
	stranger := sentinel(ctx, t, engine.Client(), nil)

	// What the agent makes for a gateway, and removes again, would give the disk room.
	rig.Eventually(ctx, t, "the agent has given up its gateway", rig.EngineTime, func(context.Context) error {
		return rig.Lines(testkit.Read(t, hurt.LogFile()), 1, rig.NoGateway)
	})
	engine.FillDisk(16 << 10) // creating a container takes about 40 KiB
	runsElsewhere(ctx, t, lab, rig.Boxes(t, "web", 2), "disk is full", "no space left on device")
	intact(ctx, t, engine.Client(), stranger)
	nothingLeft(ctx, t, lab, "web") // also on a disk that is full

	engine.FreeDisk()
	rig.Place(ctx, t, lab, well, rig.Boxes(t, "new", 2), rig.EngineTime)
	if held := rig.On(ctx, t, well, "new"); held[hurt.ID()] != 1 {
		t.Errorf("with room again, they run on %v, want one on each", held)
	}
}

// runsElsewhere submits a job of two tasks that the second node cannot start. Both come to
// run on the first, and the words are said of the attempts that failed.
func runsElsewhere(ctx context.Context, t *testing.T, lab *lab.Lab, job api.Job, words ...string) {
	t.Helper()
	well := lab.Nodes()[0]
	rig.Submit(ctx, t, well, job)
	rig.Settle(ctx, t, lab, job.Name, 2, rig.EngineTime)
	if held := rig.On(ctx, t, well, job.Name); held[well.ID()] != 2 {
		t.Errorf("%s runs on %v, want both tasks on %s", job.Name, held, well.Name)
	}
	var said string // by events, since a poll of the tasks may miss the moment between two attempts
	rig.Eventually(ctx, t, "a first attempt of "+job.Name+" has failed", rig.EngineTime, func(ctx context.Context) error {
		err := well.Service().Events(ctx, api.EventFilter{Job: job.Name}, func(e api.Event) error {
			if e.Type == api.EventTaskFailed && e.Epoch == 1 || strings.Contains(e.Message, "attempt @1 failed") {
				// the next record may arrive first
				said += e.Message + "\n"
			}
			return nil
		})
		if err == nil && said == "" {
			err = errors.New("no event tells of it")
		}
		return err
	})
	rig.Says(t, "the first attempts of "+job.Name, said, words...)
}
