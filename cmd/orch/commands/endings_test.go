package commands_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// An endingRig ends the only task of a project, and reads what orch shows about it.
type endingRig struct {
	*operator
	file string
}

const endingTask = "shop-app.0"

// onContainer calls do with the task's running container, and gives the cluster time to react.
func (r endingRig) onContainer(do func(engine *fake.Driver, id string)) {
	r.T.Helper()
	task, err := r.node.Agent.Task(r.T.Context(), endingTask)
	testkit.Must(r.T, err)
	do(r.ByID(task.Node).Engine, task.ContainerID)
	r.Pass(20 * time.Second)
}

func (r endingRig) exits(codes ...int) {
	r.T.Helper()
	for _, code := range codes {
		r.onContainer(func(engine *fake.Driver, id string) { engine.Kill(id, code) })
	}
}

func (r endingRig) do(line string) {
	r.T.Helper()
	r.orch(line, exit.Done)
	r.Pass(time.Second)
}

// leaveOwner returns the task's node, and sends later commands to another one.
func (r endingRig) leaveOwner() *peertest.Node {
	owner := r.OwnerOf(endingTask)
	r.node = r.Rest(owner)[0]
	return owner
}

// shown returns state, exit code and restarts of orch ps, the state of compose ps, how the attempts ended, and the exit codes of events.
func (r endingRig) shown() string {
	r.T.Helper()
	words := func(line string) string {
		out := strings.ReplaceAll(r.orch(line, exit.Done).Out, "<nil>", "-")
		return strings.Join(strings.Fields(out), " ")
	}

	const format = " --format {{.State}},{{.ExitCode}},{{.Restarts}} "
	ps := words("ps --all" + format + "shop-app")
	if inspected := words("inspect" + format + endingTask); !strings.HasPrefix(ps, inspected) {
		r.T.Errorf("got %q from inspect, want the first task of ps: %q", inspected, ps)
	}
	compose := words("compose -p shop -f " + r.file + " ps -a --format {{.State}}({{.ExitCode}})")

	story, err := r.node.Agent.Explain(r.T.Context(), endingTask)
	testkit.Must(r.T, err)
	var ends []string
	for _, attempt := range story.Tasks[0].History {
		if attempt.Ended != "" {
			ends = append(ends, attempt.Ended)
		}
	}

	var codes []int
	testkit.Must(r.T, r.node.Agent.Events(r.T.Context(), api.EventFilter{Task: endingTask}, func(e api.Event) error {
		if e.ExitCode != nil {
			codes = append(codes, *e.ExitCode)
		}
		return nil
	}))
	return fmt.Sprint(ps, " | ", compose, " | ", ends, codes)
}

func TestEveryEndingIsShownTruly(t *testing.T) {
	const (
		service   = "restart: always"
		noRestart = `restart: "no"`
		batch     = "deploy: {mode: replicated-job}"
		once      = batch + ", " + noRestart
		scheduled = `x-orch-schedule: "@yearly"`
	)

	stop := func(r endingRig) { r.do("stop shop-app") }
	stopCleanly := func(r endingRig) {
		r.do("stop -d shop-app")
		r.exits(0)
	}
	remove := func(r endingRig) { r.onContainer(func(engine *fake.Driver, id string) { engine.Vanish(id) }) }
	reboot := func(r endingRig) { r.onContainer(func(engine *fake.Driver, _ string) { engine.Reboot(0) }) }
	cutPower := func(r endingRig) {
		r.Unplug(r.leaveOwner())
		r.Pass(3 * time.Minute)
	}
	slow := fake.Behaviour{StopTakes: time.Hour}

	for _, c := range []struct {
		name, keys string
		program    fake.Behaviour
		end        func(endingRig)
		want       string
	}{
		{name: "a crash", keys: service, end: func(r endingRig) { r.exits(3) }, want: "running,-,1 | running(0) | [] [3]"},
		{name: "crashes in two attempts", keys: service, end: func(r endingRig) { r.exits(1, 2, 3, 4, 5) },
			want: "running,-,5 | running(0) | [failed] [1 2 3 4 5]"},
		{name: "crashes between steady runs", keys: service, end: func(r endingRig) {
			for code := range 3 {
				r.exits(1 + code)
				r.Pass(11 * time.Minute)
			}
		}, want: "running,-,3 | running(0) | [] [1 2 3]"},
		{name: "a crash without restarts", keys: noRestart, end: func(r endingRig) { r.exits(3) },
			want: "failed,3,0 | exited(3) | [failed] [3]"},
		{name: "a kill, as for lack of memory", keys: noRestart, end: func(r endingRig) { r.exits(137) },
			want: "failed,137,0 | exited(137) | [failed] [137]"},
		{name: "a clean exit", keys: noRestart, end: func(r endingRig) { r.exits(0) },
			want: "complete,0,0 | exited(0) | [complete] [0]"},
		{name: "a restart on request", keys: service, end: func(r endingRig) { r.do("restart " + endingTask) },
			want: "running,-,1 | running(0) | [] []"},
		{name: "a stop", keys: service, end: stop, want: "stopped,143,0 | exited(143) | [stopped] [143]"},
		{name: "a stop with a clean exit", keys: service, program: slow, end: stopCleanly,
			want: "stopped,0,0 | exited(0) | [stopped] [0]"},
		{name: "a kill after the grace period", keys: service, program: slow, end: stop,
			want: "stopped,137,0 | exited(137) | [stopped] [137]"},
		{name: "a start after a stop", keys: service, end: func(r endingRig) {
			r.exits(3)
			stop(r)
			r.do("compose -p shop -f " + r.file + " start")
		}, want: "running,-,0 | running(0) | [stopped] [3 143]"},
		{name: "a scale-down", keys: service, end: func(r endingRig) { r.do("scale shop-app=0") },
			want: "stopped,143,0 |  | [stopped] [143]"},
		{name: "an update", keys: service, end: func(r endingRig) {
			r.exits(3)
			r.do("update shop-app --update-order start-first --image v2")
		}, want: "running,-,0 | running(0) | [replaced] [3]"},
		{name: "unhealthy", keys: service + ", healthcheck: {test: ok}", program: fake.Behaviour{HealthyAfter: time.Second},
			end: func(r endingRig) {
				r.onContainer(func(engine *fake.Driver, id string) { engine.SetHealth(id, runtime.Unhealthy, "503") })
			}, want: "running,-,1 | running(0) | [] [143]"},
		{name: "a drain", keys: service, end: func(r endingRig) {
			r.exits(3)
			r.do("node drain " + r.leaveOwner().Name)
		}, want: "running,-,1 | running(0) | [stopped] [3 143]"},
		{name: "a power cut", keys: service, end: cutPower, want: "running,-,0 | running(0) | [lost] []"},
		{name: "a removed container", keys: service, end: remove, want: "running,-,1 | running(0) | [] []"},
		{name: "a reboot", keys: service, end: reboot, want: "running,-,1 | running(0) | [] []"},

		{name: "batch: success at the third try", keys: batch, end: func(r endingRig) { r.exits(1, 2, 0) },
			want: "complete,0,2 | exited(0) | [failed failed complete] [1 2 0]"},
		{name: "batch: no attempts left", keys: batch, end: func(r endingRig) { r.exits(1, 2, 3) },
			want: "failed,3,2 | exited(3) | [failed failed failed] [1 2 3]"},
		{name: "batch: a stop", keys: batch, end: stop, want: "stopped,143,0 | exited(143) | [stopped] [143]"},
		{name: "batch: a stop with a clean exit", keys: batch, program: slow, end: stopCleanly,
			want: "stopped,-,0 | exited(-1) | [stopped] []"},
		{name: "batch: the time limit", keys: batch + ", x-orch-time-limit: 1m", end: func(r endingRig) { r.Pass(time.Minute) },
			want: "failed,143,0 | exited(143) | [failed] [143]"},
		{name: "batch: the time limit with a clean exit", keys: batch + ", x-orch-time-limit: 30s", program: slow, end: func(r endingRig) {
			r.Pass(15 * time.Second)
			r.exits(0)
		}, want: "failed,-,0 | exited(-1) | [failed] []"},
		{name: "batch: a preemption", keys: batch + ", x-orch-priority: -1", end: func(r endingRig) {
			r.exits(3)
			r.do("run --name urgent -n 3 --reserve-cpu 8 v1")
		}, want: "pending,-,1 | created(0) | [failed stopped] [3 143]"},
		{name: "batch: a reboot", keys: batch, end: reboot, want: "running,-,1 | running(0) | [stopped] []"},
		{name: "batch: a failed start", keys: batch + ", x-orch-max-attempts: 2", program: fake.Behaviour{StartErr: errors.New("no program")},
			end: func(endingRig) {}, want: "failed,-,0 | exited(-1) | [failed failed] []"},
		{name: "at most once: a reboot", keys: once, end: reboot, want: "failed,-,0 | exited(-1) | [failed] []"},
		{name: "at most once: a removed container", keys: once, end: remove, want: "failed,-,0 | exited(-1) | [failed] []"},
		{name: "at most once: a power cut", keys: once, end: cutPower, want: "lost,-,0 | dead(-1) | [lost] []"},
		{name: "the next run", keys: scheduled, end: func(r endingRig) {
			r.do("restart -d shop-app")
			r.exits(3)
			r.do("restart -d shop-app")
			r.do("restart -d shop-app")
		}, want: "running,-,0 stopped,-,0 failed,3,0 | running(0) | [] [3]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			file := clitest.Save(t, "services: {app: {image: v1, "+c.keys+"}}")
			peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker", Silent: true}, func(t *testing.T, cluster *peertest.Cluster) {
				r := endingRig{&operator{cluster, cluster.Nodes[0]}, file}
				r.Script(c.program)
				r.orch("deploy -d -p shop "+file, exit.Done)
				r.Pass(20 * time.Second)

				c.end(r)
				r.Pass(20 * time.Second)
				if got := r.shown(); got != c.want {
					t.Errorf("got  %s\nwant %s", got, c.want)
				}
			})
		})
	}
}

func TestComposeWaitDoesNotPassATaskThatWasCutShort(t *testing.T) {
	file := clitest.Save(t, "services: {app: {image: v1, deploy: {mode: replicated-job}, x-orch-time-limit: 30s}}")
	asOperator(t, func(t *testing.T, o *operator) {
		o.Script(fake.Behaviour{StopTakes: time.Hour})
		o.orch("deploy -d -p shop "+file, exit.Done)
		o.Pass(35 * time.Second)
		endingRig{o, file}.exits(0)

		o.orch("compose -p shop -f "+file+" wait app", -1).WantOut(t, "shop-app.0 exited with code -1\n")
	})
}

func TestStatusOfADatabaseWhoseNodeIsDown(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch("run --name db -v data:/data --copies 1 v1", exit.Done)
		o.Pass(time.Minute)

		owner := o.OwnerOf("db.0")
		o.node = o.Rest(owner)[0]
		o.Unplug(owner)
		o.printsSoon("status", "1 unavailable (db)")
		o.printsSoon("jobs", "unavailable: db.0")
		o.printsSoon("explain db", "0/1 unavailable")
	})
}
