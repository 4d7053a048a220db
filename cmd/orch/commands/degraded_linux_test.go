package commands_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// These tests cover jobs that keep running although a node, its capacity or the registry lets them down.

func TestUpdateWarnsOfStacking(t *testing.T) {
	onSmallNodes(t, 2, func(t *testing.T, o *operator) {
		o.orch("run --name web -n 2 --reserve-cpu .5 --update-monitor 1s v1", exit.Done)
		if got := o.orch("update web --image v2", exit.Done); strings.Contains(got.Err, "another replica") {
			t.Errorf("got %q with enough capacity, want no warning", got.Err)
		}

		full := o.OwnerOf("web.1")
		o.orch("run --name large --reserve-cpu 1.4 --constraint node.name=="+full.Name+" v1", exit.Done)
		o.orch("update web --image v3", exit.Done, "web.1 now shares", "orch rebalance")
		o.Holds("the replicas are stacked", peertest.Is(func() bool { return o.OwnerOf("web.0") == o.OwnerOf("web.1") }, true))

		o.orch("rebalance", exit.Done)
		o.Holds("the advice works", peertest.Running(1, "web", full))
	})
}

func TestPublishedPortWithoutListener(t *testing.T) {
	const warning = "web is not listening on port 80, the target of published port 8081 (open ports: 3000)"
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		r := &parityRig{Cluster: c, dial: c.Nodes[0].Agent.ServeAPI(), dir: t.TempDir()}
		r.Play(func(runtime.Spec) fake.Behaviour { return fake.Behaviour{Listens: []uint16{3000}} })
		r.command("deploy <<< services: {web: {image: 'app:1', ports: ['8081:80']}}").Want(r.T, exit.Done, warning)

		got := r.command("deploy <<< services: {web: {image: 'app:1', ports: ['8081:3000']}}").Want(r.T, exit.Done)
		if strings.Contains(got.Err, "not listening") {
			r.T.Errorf("with the right port: got %q, want no warning", got.Err)
		}
	})
}

func TestStalledRepairMovesOn(t *testing.T) {
	onSmallNodes(t, 3, func(_ *testing.T, o *operator) {
		o.orch("node cordon n0 n1", exit.Done)
		o.orch("run --name web -n 2 v1", exit.Done)
		o.orch("node resume n1", exit.Done)

		o.Nodes[1].Engine.Script = func(runtime.Spec) fake.Behaviour { return fake.Behaviour{StartTakes: never} }
		o.Crash(o.Nodes[2])
		o.Within(time.Minute, "the hung node wins", peertest.Is(func() *peertest.Node { return o.OwnerOf("web.0") }, o.Nodes[1]))
		o.orch("node resume n0", exit.Done)

		o.Pass(65 * time.Second)
		o.Holds("the tasks move", peertest.Running(2, "web", o.Nodes[0]))
	})
}

func TestSlowRepairIsNotGivenUp(t *testing.T) {
	for _, startTime := range []time.Duration{25 * time.Second, 55 * time.Second} {
		t.Run(startTime.String(), func(t *testing.T) {
			onSmallNodes(t, 3, func(_ *testing.T, o *operator) {
				o.orch("node cordon n0 n1", exit.Done)
				o.orch("run --name web -n 2 v1", exit.Done)
				o.orch("node resume n0 n1", exit.Done)
				o.Script(fake.Behaviour{StartTakes: startTime, Detached: true})

				crashed := o.Now()
				o.Crash(o.Nodes[2])
				o.Within(startTime+15*time.Second, "the first attempts serve", peertest.Running(2, "web", o.Live()...))
				o.Pass(2 * time.Minute)
				o.WantStarts(crashed, 2, "no other attempt follows")
			})
		})
	}
}

func TestScheduledRunWithoutItsRegistry(t *testing.T) {
	onSmallNodes(t, 1, func(t *testing.T, o *operator) {
		registry := &fake.Registry{Digests: map[string]string{"app:1": "sha256:" + strings.Repeat("a", 64)}}
		o.Nodes[0].Engine.Registry = registry
		o.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
		o.orch("run -d --name report --schedule @hourly --pull always app:1", exit.Done)

		registry.Err = errors.New("rate limit exceeded")
		o.Pass(61 * time.Minute)
		o.printsSoon("ps --no-trunc report", "uses the previous image, because the registry lookup failed: rate limit exceeded")
		o.orch("status", exit.Done)

		o.Pass(time.Hour)
		if got, err := o.Nodes[0].Agent.Alerts(t.Context()); err != nil || len(got) != 1 || got[0].ID != "image_stale/report" {
			t.Errorf("got %+v and the error %v, want the alert image_stale", got, err)
		}

		registry.Err = nil
		o.orch("restart report", exit.Done)
		o.Pass(time.Minute)
		o.orch("status", exit.Done)
	})
}

func TestQueueOutlivesItsCoordinator(t *testing.T) {
	for _, runTime := range []time.Duration{2500 * time.Millisecond, 4 * time.Second, 10 * time.Second} {
		t.Run(fmt.Sprint(runTime), func(t *testing.T) {
			onSmallNodes(t, 3, func(t *testing.T, o *operator) {
				o.Pass(time.Minute)
				o.Script(fake.Behaviour{Ends: true, RunFor: runTime})
				job := peertest.Batch("work", 12)
				job.Driver, job.Image = "docker", "v1"
				o.Submit(o.Nodes[0], job)
				o.Pass(runTime - 2*time.Second)

				died := o.Now()
				o.Crash(o.Coordinator(o.Nodes[0], "work"))
				if runTime < 5*time.Second {
					isPaused := func(task api.Task) bool { return strings.HasPrefix(task.Reason, "paused for up to 5s, because node n") }
					o.Within(3*time.Second, "the reason names the pause", peertest.TaskIs(o.Live(), "work.11", isPaused))
				}
				o.Within(5200*time.Millisecond-time.Since(died), "both survivors are busy", o.StartsReach(died, 4))
			})
		})
	}
}
