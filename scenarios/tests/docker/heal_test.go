package docker_test

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerHostsFail ends an agent and starts it again: its containers are the same, and
// were not restarted. Then the host dies, and its containers are replaced. Then all hosts
// lose power: each task runs again, once.
func TestDockerHostsFail(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartDocker(t, 3, lab.Config{})
	rig.Place(ctx, t, l, l.Nodes()[0], ownNetwork(rig.Boxes(t, "web", 4)), rig.EngineTime)
	victim := rig.Fullest(ctx, t, l, "web")
	before := births(ctx, t, l)
	same := func() error {
		if now := births(ctx, t, l); !maps.Equal(now, before) {
			return fmt.Errorf("the containers became %v, want %v", now, before)
		}
		return nil
	}
	must(t, l.Terminate(ctx, victim))
	must(t, lab.Throughout(ctx, time.Second, same))
	rig.BringBack(ctx, t, l, victim)
	rig.Settle(ctx, t, l, "web", 4, rig.EngineTime)
	must(t, lab.Throughout(ctx, time.Second, same))

	must(t, l.KillHost(ctx, victim))
	rig.Settle(ctx, t, l, "web", 4, rig.EngineTime)

	must(t, l.PowerCut(ctx))
	list, err := l.Containers(ctx)
	must(t, err)
	for _, c := range list {
		if c.State != container.StateExited {
			t.Errorf("after the power cut, the container of %s is %s", c.Task, c.State)
		}
	}
	rig.BringBack(ctx, t, l, l.Nodes()...)
	rig.Settle(ctx, t, l, "web", 4, rig.EngineTime)
}

// TestDockerSharedVolumeHasOneWriter covers two nodes on one engine, where a task's container and volume outlive its agent.
func TestDockerSharedVolumeHasOneWriter(t *testing.T) {
	rig.Parallel(t)
	t.Run("named", func(t *testing.T) {
		checkOneWriter(t, func(db *api.Job) {
			db.Volumes = []api.Volume{{Type: "volume", Source: db.Name, Target: "/data"}}
		})
	})
	t.Run("anonymous", func(t *testing.T) {
		checkOneWriter(t, func(db *api.Job) {
			db.Volumes = []api.Volume{api.AnonymousVolume(db.Name, "/data")}
			db.Scratch = []string{"/data"}
			db.Autoscale = api.Autoscale{Max: 2, CPU: api.Core} // otherwise the only task would wait for its node
		})
	})
}

// checkOneWriter pauses and then kills the agent of a task with a volume. The task must have one container after each step.
func checkOneWriter(t *testing.T, addVolume func(*api.Job)) {
	ctx, l := rig.StartDocker(t, 2, lab.Config{})
	db := rig.Boxes(t, strings.ToLower(filepath.Base(l.Dir()))+"-db", 1) // volumes with this prefix are cleaned up
	addVolume(&db)
	rig.Place(ctx, t, l, l.Nodes()[0], db, rig.EngineTime)

	owner, heir := l.Nodes()[0], l.Nodes()[1]
	if rig.Fullest(ctx, t, l, db.Name) == heir {
		owner, heir = heir, owner
	}
	wantContainers := func(onOwner, onHeir int) {
		t.Helper()
		got := [2]int{heldBy(ctx, t, l, owner), heldBy(ctx, t, l, heir)}
		if want := [2]int{onOwner, onHeir}; got != want {
			t.Fatalf("got %v running containers on the old and the new node, want %v", got, want)
		}
	}

	must(t, l.Pause(owner))
	rig.Eventually(ctx, t, "the other node tries to start the task", rig.EngineTime, func(ctx context.Context) error {
		task := rig.TaskAt(ctx, t, heir, db.Name+".0")
		if !strings.Contains(task.Reason, "shares this Docker engine") && heldBy(ctx, t, l, heir) == 0 {
			return fmt.Errorf("it is %s: %s", task.State, task.Reason)
		}
		return nil
	})
	wantContainers(1, 0)

	must(t, l.Kill(ctx, owner))
	rig.Eventually(ctx, t, "the task runs on the other node", 2*rig.EngineTime, func(ctx context.Context) error {
		if held := rig.On(ctx, t, heir, db.Name); held[heir.ID()] != 1 {
			return fmt.Errorf("it runs on %v", held)
		}
		return nil
	})
	wantContainers(0, 1)
}

// TestDockerMoveWithinAnEngine checks that orch move fails if it cannot move the task, and that its hint works.
func TestDockerMoveWithinAnEngine(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartDocker(t, 2, lab.Config{})
	db := rig.Boxes(t, strings.ToLower(filepath.Base(l.Dir()))+"-db", 1) // volumes with this prefix are cleaned up
	db.Volumes = []api.Volume{{Type: "volume", Source: db.Name, Target: "/data"}}
	rig.Place(ctx, t, l, l.Nodes()[0], db, rig.EngineTime)

	source, target := l.Nodes()[0], l.Nodes()[1]
	if rig.Fullest(ctx, t, l, db.Name) == target {
		source, target = target, source
	}

	_, err := source.Service().MoveTask(ctx, db.Name+".0", api.Moving{Node: target.Name})
	if got := api.CodeOf(err); got != api.NotMovable {
		t.Fatalf("got the error %v, want the code %s", err, api.NotMovable)
	}

	rig.Typist(ctx, t, l, source)(0, "node", "drain", source.Name)
	rig.Eventually(ctx, t, "the task runs on the other node", rig.EngineTime, func(ctx context.Context) error {
		if held := rig.On(ctx, t, target, db.Name); held[target.ID()] != 1 {
			return fmt.Errorf("it runs on %v", held)
		}
		return nil
	})
}

// TestDockerDeadSiblingIsReaped kills an agent for good and leaves its containers. Its tasks
// soon run elsewhere. After 20 s, which the profile fast has in place of a minute, another agent on the same
// engine removes what the dead one left, including exited containers of a job that was removed since, and nothing else.
func TestDockerDeadSiblingIsReaped(t *testing.T) {
	idle := rig.ParallelLong(t)
	ctx, lab := rig.StartDocker(t, 3, lab.Config{})
	done := rig.Boxes(t, "done", 3, "exit", "0")
	done.Type = api.BatchJob
	rig.Submit(ctx, t, lab.Nodes()[0], done)
	rig.Submit(ctx, t, lab.Nodes()[0], rig.Boxes(t, "web", 4))
	rig.Eventually(ctx, t, "done is complete", rig.EngineTime, rig.JobIs(lab.Nodes()[0], "done", api.JobComplete))
	rig.Settle(ctx, t, lab, "web", 4, rig.EngineTime)
	stranger := sentinel(ctx, t, lab.Engine(), nil)

	victim := rig.Fullest(ctx, t, lab, "web")
	left := heldBy(ctx, t, lab, victim)
	died := time.Now()
	must(t, lab.Kill(ctx, victim))
	asked := lab.Alive()[0]
	rig.Remove(ctx, t, asked, "done")
	rig.Eventually(ctx, t, "all tasks run on survivors", rig.EngineTime, func(ctx context.Context) error {
		if held := rig.On(ctx, t, asked, "web"); held[lab.Alive()[0].ID()]+held[lab.Alive()[1].ID()] != 4 {
			return fmt.Errorf("they run on %v", held)
		}
		return nil
	})
	if got := heldBy(ctx, t, lab, victim); got != left && time.Since(died) < 17*time.Second {
		t.Errorf("right after its death %d containers of the dead run, want all %d: it may only be cut off", got, left)
	}
	idle()
	rig.Settle(ctx, t, lab, "web", 4, 2*rig.EngineTime) // each once, so those of the dead are gone
	if took := time.Since(died); took < 19*time.Second {
		t.Errorf("the containers of the dead were ended after %s, want 20 s of patience", took)
	}
	rig.Eventually(ctx, t, "no container is left of the removed job", rig.EngineTime, func(ctx context.Context) error {
		list, err := lab.Containers(ctx)
		for _, c := range list {
			if strings.HasPrefix(c.Task, "done.") {
				return fmt.Errorf("that of %s is %s", c.Task, c.State)
			}
		}
		return err
	})
	intact(ctx, t, lab.Engine(), stranger)
}
