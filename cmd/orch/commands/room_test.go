package commands_test

import (
	"errors"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// onFourCPUs runs a test on one node with four CPUs.
func onFourCPUs(t *testing.T, test func(*testing.T, *operator)) {
	options := peertest.Options{Nodes: 1, Volumes: true, Capacity: api.Resources{CPUs: 4000, Memory: 8 << 30}}
	peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) { test(t, &operator{c, c.Nodes[0]}) })
}

func TestCommandsAwaitKeptRoom(t *testing.T) {
	onFourCPUs(t, func(t *testing.T, o *operator) {
		o.Play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: s.Labels.Job == "work", RunFor: time.Duration(20+s.Labels.Slot%4) * time.Second}
		})
		work := peertest.Container("work", "work", 40)
		work.Type = api.BatchJob
		o.Submit(o.node, work)
		o.Pass(5 * time.Second)
		const kept = "waiting for capacity on n0, which is reserving capacity"
		o.orch("run --name huge --reserve-cpu 5 v1", exit.Waiting, "total capacity")
		o.orch("run --name big --reserve-cpu 3 v1", exit.Done, kept)
		o.orch("rm big", exit.Done)
		o.Pass(6 * time.Second)
		file := clitest.Save(t, "services: {app: {image: v1, deploy: {resources: {reservations: {cpus: '3'}}}}}")
		o.orch("deploy -p shop "+file, exit.Done, kept)
	})
}

func TestCommandsEndBehindLongBatchTasks(t *testing.T) {
	onFourCPUs(t, func(t *testing.T, o *operator) {
		o.Play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: s.Labels.Job == "work", RunFor: 3 * time.Minute}
		})
		work := peertest.Container("work", "work", 4)
		work.Type = api.BatchJob
		o.Submit(o.node, work)
		o.Pass(5 * time.Second)
		const kept = "waiting for capacity on n0, which is reserving capacity as other tasks finish"
		o.orch("run --name a --timeout 0 v1", exit.Waiting, kept, "Pending tasks will start")
		o.Says("a.0", func(task api.Task) bool { return task.ReasonCode == api.ReasonAwaitsRoom })
		o.orch("run --name b --timeout 5s v1", exit.Waiting, kept)
		o.orch("deploy -p shop "+clitest.Save(t, "services: {app: {image: v1}}"), exit.Waiting, kept)
		o.orch("run --name c --wait v1", exit.Done, kept)
	})
}

func TestPreemptedTasksKeepTheirSideOfACanary(t *testing.T) {
	onFourCPUs(t, func(_ *testing.T, o *operator) {
		o.orch("run --name web --reserve-cpu 1 -n 3 --update-monitor 2s v1", exit.Done)
		o.orch("update web --image v2 --canary 1", exit.Done)
		o.runs("web", "v2* v1 v1")
		o.orch("run --name shop --priority 10 --reserve-cpu 3 v1", exit.Done)
		o.runs("web", "v1")
		o.Pass(2 * time.Minute) // time for a rollback, which must not come
		o.orch("rm shop", exit.Done)
		o.runs("web", "v2* v1 v1")
	})
}

func TestCanaryPreemptsNothing(t *testing.T) {
	onFourCPUs(t, func(_ *testing.T, o *operator) {
		o.orch("run --name web --priority 10 --reserve-cpu 1 -n 2 --update-monitor 2s v1", exit.Done)
		o.orch("run --name work --reserve-cpu 1 -n 2 v1", exit.Done)
		began := o.Now()
		o.orch("update web --image v2 --canary 1", exit.Done)
		o.runs("web", "v2* v1")
		o.WantStarts(began, 1, "the canary")
		o.runs("work", "v1 v1")

		o.orch("scale web=3", exit.Done) // a new slot does preempt, for the stable version
		o.runs("web", "v2* v1 v1")
		o.runs("work", "v1")
	})
}

func TestBarePriorityNamesTheUse(t *testing.T) {
	onFourCPUs(t, func(_ *testing.T, o *operator) {
		o.Play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Memory: api.Bytes(1+s.Labels.Slot)*100<<20 + 1}
		})
		o.orch("run --name web -n 2 --priority 1 v1", exit.Done, "currently 201MiB", "orch update web --reserve-memory 201m")
	})
}

func TestCommandsAwaitPreemptedRoom(t *testing.T) {
	onFourCPUs(t, func(t *testing.T, o *operator) {
		o.Script(fake.Behaviour{StopTakes: 8 * time.Second})
		o.orch("run --name work --reserve-cpu 1 -n 4 v1", exit.Done)
		o.orch("run --name low --priority -1 v1", exit.Waiting, "no memory reservation")
		o.orch("deploy -p low "+clitest.Save(t, "services: {app: {image: v1, x-orch-priority: -1}}"), exit.Waiting, "no memory reservation")

		began := time.Now()
		o.Script(fake.Behaviour{PullTakes: 10 * time.Second})
		o.orch("run --name shop --priority 10 --reserve-cpu 2 --pull always v2", exit.Done,
			"waiting for capacity on n0, which is pulling v2", "in place of work.2")
		o.Says("work.3", func(task api.Task) bool { return task.State == api.Pending && task.CreatedAt.After(began) })

		o.Script(fake.Behaviour{PullErr: errors.New("no such image")})
		o.orch("run --name typo --priority 10 --reserve-cpu 2 --pull always v3", exit.Waiting, "no such image", "Pending tasks will start")
	})
}

func TestUpdateSaysHowToGetRoom(t *testing.T) {
	onFourCPUs(t, func(_ *testing.T, o *operator) {
		o.orch("run --name db --priority 10 --reserve-cpu 1.9 -v data:/data v1", exit.Done)
		o.orch("run --name work --reserve-cpu 1 -n 2 v1", exit.Done)
		o.orch("update db --reserve-cpu 2.5", exit.Waiting, "updates do not preempt", "orch stop db && orch restart db")
		o.orch("stop db", exit.Done)
		o.orch("restart db", exit.Done)
		o.Says("db.0", func(task api.Task) bool { return task.State == api.Running && task.Resources.CPUs == 2500 })
	})
}
