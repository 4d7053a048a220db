package commands_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// These tests check that a move which cannot succeed leaves its task alone, and shows in orch status.

// lastStart returns when a container of the job last started.
func (r anonymousRig) lastStart(job string) (last time.Time) {
	for _, node := range r.Nodes {
		all, _ := node.Volumes.Driver.List(r.T.Context()) // it fails only with its context
		for _, container := range all {
			if container.Labels.Job == job && container.StartedAt.After(last) {
				last = container.StartedAt
			}
		}
	}
	return last
}

func TestBlockedMoveDoesNotStopItsTask(t *testing.T) {
	for name, tt := range map[string]struct {
		run      func(*volumeRig)
		writerOn int
	}{
		"plain":                {(*volumeRig).runOnApp, 0},
		"to a copy":            {(*volumeRig).runWithCopy, 0},
		"writer on the target": {(*volumeRig).runOnApp, 1},
	} {
		t.Run(name, func(t *testing.T) {
			withAnonymous(t, func(t *testing.T, r anonymousRig) {
				tt.run(r.volumeRig)
				r.write(0, "app", "current")
				r.Nodes[tt.writerOn].Volumes.Outsiders.Store("app", "samba")
				since := r.Now()

				r.run("move db.0 n1").Want(t, exit.Waiting, "container samba")
				r.Pass(time.Minute)
				r.wantAlert(api.AlertMoveStuck, "container samba")
				r.WantStarts(since, 0, "a blocked move")

				r.Nodes[tt.writerOn].Volumes.Outsiders.Delete("app")
				r.Pass(time.Minute)
				r.wantRunsWith(1, "current")
			})
		})
	}
}

func TestConstraintDoesNotCostAnAnonymousVolume(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.deployOnFirst("{image: pg}")
		r.writeAt("shop-db.0", "/pg/data")
		_, volume := r.mounted("shop-db.0", "/pg/data")
		r.Nodes[0].Volumes.Outsiders.Store(volume, "debugger")
		started := r.lastStart("shop-db")

		r.must("update -d shop-db --constraint node.hostname==n1")
		r.Pass(2 * time.Minute)
		if r.lastStart("shop-db").After(started) {
			t.Fatal("the task has restarted, want it to keep running while its volume cannot be sent")
		}

		r.Nodes[0].Volumes.Outsiders.Delete(volume)
		r.Pass(90 * time.Second)
		r.must("status")
		if got := r.wantAt("shop-db.0", "/pg/data", "shop-db.0"); got != 1 {
			t.Errorf("got the task on n%d, want it on n1", got)
		}
	})
}

func TestBlockedConstraintNamesItsOverride(t *testing.T) {
	const override = "orch move shop-db.0 NODE --without-data"
	withEachAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.writeAt("shop-db.0", "/pg/data")
		_, volume := r.mounted("shop-db.0", "/pg/data")
		r.Nodes[0].Volumes.Outsiders.Store(volume, "debugger")

		r.run("update shop-db --constraint node.hostname==n1").Want(t, exit.Waiting, override)
		r.NoStarts(time.Minute, "while the volume cannot move")
		r.wantAlert(api.AlertMoveStuck, override)

		r.must("move shop-db.0 n1 --without-data")
		r.wantAt("shop-db.0", "/pg/data", "")
		r.must("status")
	})
}

func TestMoveRequestEndsWithItsJobWhileTheNodeIsDown(t *testing.T) {
	for name, service := range map[string]string{
		"named":     "{image: db, volumes: ['app:/d']}}\nvolumes: {app: ",
		"anonymous": "{image: db, volumes: [/d]}",
	} {
		t.Run(name, func(t *testing.T) {
			withAnonymous(t, func(t *testing.T, r anonymousRig) {
				r.deployOnFirst(service)
				r.must("move -d shop-db.0 n2") // which is cordoned
				r.must("node cordon n1")
				r.Nodes[0].Stop()

				r.must("rm -d shop-db")
				r.run(composeIn(t, "\nservices: {db: "+service+"}") + "up -d --wait-timeout 5")
				r.Nodes[0].Start()
				r.Pass(30 * time.Second) // the old container stops, and the new one starts
				r.awaitTask("shop-db", 0)
				r.must("node resume n2")
				r.NoStarts(90*time.Second, "after the job was recreated")
			})
		})
	}
}

func TestDrainWaitsForTheHealthOfAMovedTask(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Script(fake.Behaviour{HealthyAfter: 40 * time.Second})
		r.runOnApp()
		r.must("node cordon n2")

		r.must("node drain n0", "waiting for db.0")
		tasks, err := r.Nodes[2].Agent.Tasks(t.Context(), api.TaskFilter{Job: "db"})
		if err != nil || tasks[0].Health != string(runtime.Healthy) {
			t.Errorf("got %+v, %v, want a healthy task", tasks, err)
		}

		r.must("node resume n0")
		r.Script(fake.Behaviour{HealthyAfter: time.Hour, Ends: true, RunFor: time.Second, ExitCode: 1})
		r.run("node drain n1").Want(t, exit.Waiting, "not ready on their new nodes: db.0")
	})
}
