package commands_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// withSlowStop runs a test on one node with a worker that needs eight minutes to stop.
func withSlowStop(t *testing.T, flags string, test func(*operator)) {
	onSmallNodes(t, 1, func(_ *testing.T, o *operator) {
		o.Play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{StopTakes: 8 * time.Minute, Network: s.Labels.Task().String()}
		})
		o.orch("run --name worker --stop-timeout 10m --update-monitor 1s --update-order start-first --reserve-cpu .1 "+flags+" v1", exit.Done)
		test(o)
	})
}

func TestCrashBesideAStop(t *testing.T) {
	withSlowStop(t, "", func(o *operator) {
		o.orch("update worker --image v2", exit.Done)
		o.Pass(2 * time.Second)
		for _, command := range []string{"ps --no-trunc", "explain worker", "explain worker.0"} {
			o.printsSoon(command, "worker.0@1 is still stopping on n0")
		}
		if got := o.orch("ps -q", exit.Done).Out; got != "worker.0\n" {
			o.T.Errorf("got the rows %q, want one", got)
		}

		task, err := o.Nodes[0].Agent.Task(o.T.Context(), "worker.0")
		testkit.Must(o.T, err)
		o.Nodes[0].Engine.Kill(task.ContainerID, 1)
		o.Pass(10 * time.Second)
		o.Holds("the new instance restarts", peertest.Running(2, "worker", o.Nodes...))

		o.Pass(8 * time.Minute)
		if got := o.orch("ps -o json", exit.Done).Out; strings.Contains(got, "finishing") {
			o.T.Errorf("got %s after the exit, want no finishing instance", got)
		}
	})
}

func TestCommandsBesideAStop(t *testing.T) {
	for _, tt := range []struct {
		first, second string
		running       int
	}{
		{"update worker --image v2", "update worker --image v3", 3},
		{"update worker --image v2", "rollback worker", 3},
		{"update worker --image v2", "restart -d worker.0", 2},
		{"restart -d worker.0", "update worker --image v2", 2},
	} {
		t.Run(tt.second, func(t *testing.T) {
			withSlowStop(t, "", func(o *operator) {
				o.orch(tt.first, exit.Done)
				o.Pass(5 * time.Second)
				o.orch(tt.second, exit.Done)
				o.Holds("the command has not waited", peertest.Running(tt.running, "worker", o.Nodes...))

				o.Pass(9 * time.Minute)
				o.Holds("one instance is left", peertest.Running(1, "worker", o.Nodes...))
			})
		})
	}
}

// The stop takes longer than the start timeout, which must not fail the update.
func TestStopBlocksWhatMustNotOverlap(t *testing.T) {
	withSlowStop(t, "-v data:/data", func(o *operator) {
		began := o.Now()
		o.orch("update -d worker --image v2", exit.Done)
		o.Pass(7 * time.Minute)
		o.WantStarts(began, 0, "the old instance still writes")

		o.Pass(2 * time.Minute)
		o.runs("worker", "v2")
		o.printsSoon("explain worker.0", "worker.0@2 on n0")
	})
}

func TestStartAwaitsAStop(t *testing.T) {
	const first = "--update-order stop-first"
	const update = "update -d worker --image v2"
	for name, tt := range map[string]struct{ flags, first, second string }{
		"stopped":               {"", "stop -d worker", "restart -d worker"},
		"global":                {"--type global", "stop -d worker", "restart -d worker"},
		"scratch":               {"-v cache:/d --scratch /d", "scale -d worker=0", "scale -d worker=1"},
		"scaled to zero":        {"", "scale -d worker=0", "scale -d worker=1"},
		"autoscaled to zero":    {"--autoscale max=2,cpu=1", "scale -d worker=0", "scale -d worker=1"},
		"recreated":             {first, "rm -d worker", "run -d --name worker " + first + " v1"},
		"withdrawn with data":   {"-v data:/d", update, "rollback -d worker"},
		"withdrawn with a port": {"-p 8080:80", update, "rollback -d worker"},
		"withdrawn, stop-first": {first, update, "rollback -d worker"},
	} {
		t.Run(name, func(t *testing.T) {
			withSlowStop(t, tt.flags, func(o *operator) {
				o.Pass(time.Second)
				began := o.Now()
				o.orch(tt.first, exit.Done)
				o.Pass(10 * time.Second)
				o.orch(tt.second, exit.Done)
				o.Pass(7 * time.Minute)
				o.WantStarts(began, 0, "the old instance still runs")

				o.Pass(time.Minute)
				o.WantStarts(began, 1, "the old instance has exited")
				o.runs("worker", "v1")
			})
		})
	}
}

func TestScalingUpBesideAStop(t *testing.T) {
	for name, tt := range map[string]struct {
		replicas int
		flags    string
		pause    time.Duration
		starts   int
	}{
		"the only worker, at once":    {1, "--on-partition freeze", 50 * time.Millisecond, 0},
		"the only worker, later":      {1, "--on-partition freeze", 5 * time.Second, 0},
		"the only worker, not frozen": {1, "", 5 * time.Second, 0},
		"one of two frozen workers":   {2, "--on-partition freeze", 5 * time.Second, 0},
		"one of two ordinary workers": {2, "", 5 * time.Second, 1},
	} {
		t.Run(name, func(t *testing.T) {
			onSmallNodes(t, 3, func(_ *testing.T, o *operator) {
				o.Script(fake.Behaviour{StopTakes: 25 * time.Second})
				o.orch(fmt.Sprintf("run --name worker --stop-timeout 1m -n %d %s v1", tt.replicas, tt.flags), exit.Done)
				o.Pass(time.Second)

				began := o.Now()
				o.orch(fmt.Sprintf("scale -d worker=%d", tt.replicas-1), exit.Done)
				o.Pass(tt.pause)
				o.orch(fmt.Sprintf("scale -d worker=%d", tt.replicas), exit.Done)
				o.Pass(15 * time.Second)
				o.WantStarts(began, tt.starts, "the old instance still runs")

				o.Pass(15 * time.Second)
				o.Holds("only the wanted tasks run", peertest.Running(tt.replicas, "worker", o.Nodes...))
			})
		})
	}
}

func TestScalingUpAfterTheStoppingNodeDies(t *testing.T) {
	for flags, want := range map[string]string{
		"--failover-after 10m":  "  running  ",
		"--on-partition freeze": "may still be running on",
	} {
		t.Run(flags, func(t *testing.T) {
			onSmallNodes(t, 3, func(_ *testing.T, o *operator) {
				o.Script(fake.Behaviour{StopTakes: time.Minute})
				o.orch("node cordon n0 n1", exit.Done)
				o.orch("run --name worker --stop-timeout 2m "+flags+" v1", exit.Done)
				o.orch("node resume n0 n1", exit.Done)

				o.orch("scale -d worker=0", exit.Done)
				o.Pass(5 * time.Second)
				o.Crash(o.Nodes[2])
				o.orch("scale -d worker=1", exit.Done)
				o.Pass(20 * time.Second)
				if got := o.orch("ps --no-trunc worker", exit.Done).Out; !strings.Contains(got, want) {
					o.T.Errorf("got %q, want %q in it", got, want)
				}
			})
		})
	}
}

func TestShortenAStop(t *testing.T) {
	for command, want := range map[string]int{"rm -d -f worker": 0, "stop -d -t 1 worker": 0, "stop -d worker": 2} {
		t.Run(command, func(t *testing.T) {
			withSlowStop(t, "", func(o *operator) {
				o.orch("update worker --image v2", exit.Done)
				o.Pass(5 * time.Second)
				o.orch(command, exit.Done)
				o.Pass(3 * time.Second)
				o.Holds("only a shorter timeout kills", peertest.Running(want, "worker", o.Nodes...))
			})
		})
	}
}

func TestWorkerKeepsItsSidecarDuringAStop(t *testing.T) {
	withSlowStop(t, "", func(o *operator) {
		o.orch("run --name proxy --network container:worker --stop-timeout 1s v1", exit.Done)
		o.Pass(time.Second)
		began := o.Now()
		o.orch("update worker --image v2", exit.Done)
		o.Pass(7 * time.Minute)
		o.WantStarts(began, 1, "the sidecar stays with the old task")
		o.Pass(2 * time.Minute)
		o.WantStarts(began, 2, "the sidecar joins the new task")

		o.orch("stop -d worker", exit.Done)
		o.Pass(7 * time.Minute)
		began = o.Now()
		o.orch("restart worker", exit.Done)
		o.Holds("the command has waited for the exit", peertest.Running(1, "worker", o.Nodes...))
		o.Pass(5 * time.Second)
		o.WantStarts(began, 2, "the sidecar joins the restarted task")
	})
}

func TestRollbackOfAnUpdateBesideAStop(t *testing.T) {
	withSlowStop(t, "", func(o *operator) {
		o.Play(func(s runtime.Spec) fake.Behaviour { return fake.Behaviour{Ends: s.Image == "bad", ExitCode: 1} })
		o.orch("restart -d worker.0", exit.Done)
		o.Pass(5 * time.Second)
		o.orch("update worker --image bad", exit.Failed, "Rolled back")
		o.Pass(8 * time.Minute)
		o.runs("worker", "v1")
	})
}

func TestNewRunBesideAStop(t *testing.T) {
	withSlowStop(t, "", func(o *operator) {
		o.orch("run -d --name once --type batch --restart no --stop-timeout 10m v1", exit.Done)
		o.Pass(5 * time.Second)
		o.orch("stop -d once", exit.Done)
		o.Pass(5 * time.Second)
		o.orch("restart -d once", exit.Done)
		o.printsSoon("ps --no-trunc once", "once.0@1 is still stopping on n0")
	})
}

func TestRecreateDuringAStop(t *testing.T) {
	withSlowStop(t, "", func(o *operator) {
		done := make(chan struct{})
		go func() {
			defer close(done)
			o.orch("rm worker", exit.Done, "may still be stopping")
		}()

		o.Pass(5 * time.Second)
		o.orch("run --name worker v2", exit.Done)
		<-done
	})
}

func TestCommandsBesideFinishingInstances(t *testing.T) {
	onSmallNodes(t, 2, func(_ *testing.T, o *operator) {
		o.Reconfigure(func(_ *peertest.Node, cfg *peer.Config) { cfg.HasBusyConnections = func(string) bool { return true } })
		o.orch("node cordon n1", exit.Done)
		o.orch("run --name large -n 2 --reserve-cpu .8 v1", exit.Done)
		o.orch("run --name small -n 2 --reserve-cpu .1 v1", exit.Done)
		o.orch("node resume n1", exit.Done)

		o.orch("rebalance", exit.Done)
		o.Pass(30 * time.Second)
		o.Holds("both old instances run", o.Exactly(4, o.Nodes[:1]))
		o.orch("check", exit.Done)
		o.printsSoon("ps --no-trunc large", "@1 is finishing its requests on n0")
		o.printsSoon("explain large", "@1 is finishing its requests on n0")

		o.orch("run --name next --reserve-cpu .9 --constraint node.name==n0 v1", exit.Done)
		o.Holds("the large instance has made way", peertest.Running(1, "large", o.Nodes[0]))
		o.Pass(30 * time.Second)
		o.Holds("the small one keeps running", peertest.Running(2, "small", o.Nodes[0]))
	})
}
