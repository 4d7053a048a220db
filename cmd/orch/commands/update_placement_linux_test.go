package commands_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// These tests change placement rules. That keeps the template of a job's tasks, but may move them.

func TestUpdateWaitsForMisplacedTasks(t *testing.T) {
	const file = "\nservices: {db: {image: %s, scale: 2, deploy: {placement: {constraints: [node.hostname==n2]}}}}"
	for _, tt := range []struct {
		name, image, flags string
		moved              int
	}{
		{"constraint", "db", "--constraint node.hostname==n2", 2},
		{"limit", "db", "--max-per-node 1", 1},
		{"anonymous volumes", "pg", "--constraint node.hostname==n2", 2},
		{"compose", "db", "", 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			withAnonymous(t, func(t *testing.T, r anonymousRig) {
				r.deployOnFirst("{scale: 2, image: " + tt.image + "}")
				r.must("node cordon n1")
				command := "update shop-db " + tt.flags
				if tt.flags == "" {
					command = composeIn(t, fmt.Sprintf(file, tt.image)) + "up -d"
				}
				r.run(command).Want(t, exit.Waiting, "until a suitable node is available")
				r.must("scale shop-db=2") // asks only for a number of tasks

				r.must("node resume n2")
				r.run(command).Want(t, exit.Done)
				r.Holds("the tasks have moved", peertest.Running(tt.moved, "shop-db", r.Nodes[2]))
			})
		})
	}
}

func TestUpdateWaitsForACorrectedConstraint(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.deployOnFirst("{image: db, scale: 4}")
		r.run("update shop-db --constraint node.hostname==typo").Want(t, exit.Waiting, "cannot move")
		r.Pass(time.Minute)
		isReported := func() bool { return strings.Contains(r.run("status -o json").Out, `"task_misplaced"`) }
		r.Holds("an alert is raised", peertest.Is(isReported, true))

		r.Slow(3 * time.Second)
		r.run("update shop-db --constraint node.hostname==n1").Want(t, exit.Done)
		r.Holds("the tasks have moved", peertest.Running(4, "shop-db", r.Nodes[1]))
		r.Holds("the alert has ended", peertest.Is(isReported, false))
	})
}

func TestUpdateWaitsForARecoveringNode(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.deployOnFirst("{image: db}")
		r.Nodes[1].SetEngineFaults(peertest.EngineFaults{Hangs: true})
		r.Pass(time.Minute)
		time.AfterFunc(3*time.Second, func() { r.Nodes[1].SetEngineFaults(peertest.EngineFaults{}) })

		r.run("update shop-db --constraint node.hostname==n1").Want(t, exit.Done)
		r.Holds("the task has moved", peertest.Running(1, "shop-db", r.Nodes[1]))
	})
}

func TestUpdateLeavesATaskWithItsData(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.must("update db --constraint node.hostname==n2", "warning: db.0: cannot move because")
		r.Holds("the task stays", peertest.Running(1, "db", r.Nodes[0]))
	})
}
