package peer_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// These tests move a task with a volume to a node that has a defect.

func TestMoveTestsDiskOfTarget(t *testing.T) {
	for i, name := range []string{"first", "second"} {
		t.Run(name, func(t *testing.T) {
			job := withVolume()
			job.Copies = 1 // so that only one of the two targets has a copy

			withBreakable(t, job, func(t *testing.T, b breakable) {
				target := b.Rest(b.victim)[i]
				b.set(hungDisk, target)
				b.Did(b.victim.Agent.MoveTask(t.Context(), "db.0", api.Moving{Node: target.Name}))
				b.NoStarts(90*time.Second, "while the target cannot write")
				b.Holds("the task keeps running", peertest.Running(1, "db", b.victim))

				b.set(noDefect, target)
				b.Within(3*time.Minute, "the move finishes", peertest.Running(1, "db", target))
			})
		})
	}
}

func TestHandoverIsListedAsStopping(t *testing.T) {
	job := withVolume()
	job.Copies = 2
	withBreakable(t, job, func(t *testing.T, b breakable) {
		target := b.Rest(b.victim)[0]
		observer := b.Rest(b.victim)[1]
		state := func() api.TaskState {
			task, err := observer.Agent.Task(t.Context(), "db.0")
			testkit.Must(t, err)
			return task.State
		}

		b.Did(observer.Agent.MoveTask(t.Context(), "db.0", api.Moving{Node: target.Name}))
		b.Within(10*time.Second, "the handover begins", peertest.Is(state, api.Stopping))
		b.set(hungDisk, target)
		target.SetEngineFaults(peertest.EngineFaults{Delay: 5 * time.Minute})
		defer target.RepairEngine()
		b.Pass(10 * time.Second)
		b.Holds("the task has stopped", peertest.Running(0, "db", b.Nodes...))
		b.Holds("it is not listed as running", peertest.Is(state, api.Stopping))

		back := api.Moving{Node: b.victim.Name}
		if _, err := observer.Agent.MoveTask(t.Context(), "db.0", back); api.CodeOf(err) != api.NotMovable {
			t.Errorf("canceling the move: got %v, want %s", err, api.NotMovable)
		}

		b.Within(time.Minute, "the task runs on its old node", peertest.Running(1, "db", b.victim))
		b.Within(10*time.Second, "it is listed as running", peertest.Is(state, api.Running))
		b.Did(observer.Agent.MoveTask(t.Context(), "db.0", back))
	})
}
