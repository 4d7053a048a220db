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
	"github.com/exitae337/orchestergo/runtime/fake"
)

// These tests cover commands that depend on moves of other tasks.

// fragment leaves one CPU free on each of the first three nodes. The rest belongs to tasks that may move.
func (o *operator) fragment(flags string) {
	for i, name := range []string{"a", "b", "c"} {
		o.orch("node cordon "+o.Nodes[i].Name, exit.Done)
		o.Pass(2 * time.Second)
		o.orch(fmt.Sprintf("run --name %s -n 2 --reserve-cpu .5 %s v1", name, flags), exit.Done)
		o.orch("node resume "+o.Nodes[i].Name, exit.Done)
	}
	o.Pass(3 * time.Second)
}

func TestDryRunPredictsRoom(t *testing.T) {
	for name, tt := range map[string]struct {
		flags string
		cpus  []float64
		code  int
	}{
		"one task":                {"", []float64{1.8}, exit.Done},
		"opted out":               {"--failover-after 1s", []float64{1.8}, exit.Waiting},
		"a higher priority":       {"--priority 1", []float64{1.8}, exit.Waiting},
		"the moves take the rest": {"", []float64{1.8, .9}, exit.Waiting},
	} {
		t.Run(name, func(t *testing.T) {
			onSmallNodes(t, 3, func(t *testing.T, o *operator) {
				o.fragment(tt.flags)
				command := fmt.Sprintf("run --name x --reserve-cpu %g v1", tt.cpus[0])
				if len(tt.cpus) > 1 {
					command = deployOf(t, sizedService("x", 1, tt.cpus[0], ""), sizedService("y", 1, tt.cpus[1], "depends_on: [x]"))
				}

				got := o.orch(strings.Replace(command, " ", " --dry-run ", 1), tt.code).Out
				if want := tt.flags == ""; strings.Contains(got, "after moving") != want {
					t.Errorf("got %q, want moves: %t", got, want)
				}
				o.NoStarts(5*time.Second, "after a dry run")
				o.orch(command, tt.code)
			})
		})
	}
}

func TestDryRunPredictsDowntime(t *testing.T) {
	onSmallNodes(t, 1, func(t *testing.T, o *operator) {
		o.orch("run --name web --reserve-cpu 1 --update-order start-first v1", exit.Done)
		o.fillWithBatch("endless", 0)
		for flags, want := range map[string]string{
			"":                          "waits up to 30s",
			"--update-order stop-first": "stops first",
		} {
			if got := o.orch("update web -e A=1 --dry-run "+flags, exit.Done).Out; !strings.Contains(got, want) {
				t.Errorf("%q: got %q, want %q", flags, got, want)
			}
		}
	})
}

func TestFailedRoomIsExplained(t *testing.T) {
	onSmallNodes(t, 3, func(_ *testing.T, o *operator) {
		o.fragment("")
		o.Script(fake.Behaviour{StartErr: errors.New("no such file")})
		o.orch("run --name big --reserve-cpu 1.8 v1", exit.Waiting)
		o.Says("big.0", func(task api.Task) bool {
			return strings.Contains(task.Reason, "has failed") && !strings.Contains(task.Reason, "orch rebalance")
		})
	})
}

func TestReplacementGetsRoom(t *testing.T) {
	const drain = "node drain --timeout 3m n3"
	for _, tt := range []struct{ name, flags, command string }{
		{"drain", "", drain},
		{"stop first", "--update-order stop-first", drain},
		{"data", "-v data:/data", drain},
		{"constraint", "", "update big --constraint node.hostname!=n3"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			onSmallNodes(t, 4, func(t *testing.T, o *operator) {
				// The moves take longer than a replacement waits for other capacity.
				o.fragment("--update-monitor 40s --constraint node.hostname!=n3")
				o.orch("run --name big --reserve-cpu 1.8 "+tt.flags+" v1", exit.Done)

				if tt.name == "drain" {
					got := runOn(t, o.node.Agent.ServeAPI(), "explain --without n3 -o json").Out
					if !strings.Contains(got, string(api.FateCompetes)) {
						t.Errorf("got %s, want big.0 to compete", got)
					}
				}

				began := o.Now()
				o.orch(tt.command, exit.Done)
				o.Within(time.Minute, "big has moved", peertest.Running(1, "big", o.Nodes[:3]...))
				o.WantStarts(began, 2+1, "two moves, and the replacement")
			})
		})
	}
}

func TestLeaveWaitsWhileTasksMove(t *testing.T) {
	for _, tt := range []struct {
		name, flags, command string
		code                 int
	}{
		{"several tasks", "-n 3 --update-monitor 110s", "leave", exit.Done},
		{"long monitoring", "--update-monitor 330s", "leave", exit.Done},
		{"explicit timeout", "-n 4", "leave --timeout 20s", exit.Waiting},
		{"no progress", "--constraint node.hostname==n0", "leave", exit.Waiting},
	} {
		t.Run(tt.name, func(t *testing.T) {
			onSmallNodes(t, 2, func(_ *testing.T, o *operator) {
				o.orch("node cordon n1", exit.Done)
				o.orch("run --name web "+tt.flags+" v1", exit.Done)
				o.orch("node resume n1", exit.Done)
				o.orch(tt.command, tt.code)
			})
		})
	}
}

func TestReplicasSpreadBesideABatchQueue(t *testing.T) {
	for _, priority := range []int{-10, 0} {
		t.Run(fmt.Sprint("priority ", priority), func(t *testing.T) {
			onSmallNodes(t, 2, func(t *testing.T, o *operator) {
				o.orch("node cordon n1", exit.Done)
				o.orch("run --name web -n 2 --reserve-cpu .7 slow", exit.Done)
				o.fillWithBatch("short", priority)
				o.orch("node resume n1", exit.Done)

				t.Log("apart after", o.Within(2*time.Minute, "a replica has started on n1", peertest.Running(1, "web", o.Nodes[1])))
				o.Within(time.Minute, "its old instance has stopped", peertest.Running(1, "web", o.Nodes[0]))
				o.wantReady("web", 2)
			})
		})
	}
}

func TestDeployWaitsWhileTasksMakeRoom(t *testing.T) {
	onSmallNodes(t, 4, func(t *testing.T, o *operator) {
		for i, others := range []string{"n0 n1", "n1 n2", "n2 n3", "n3 n0"} {
			o.orch("node cordon "+others, exit.Done)
			o.Pass(2 * time.Second)
			o.orch(fmt.Sprintf("run --name s%d -n 2 --reserve-cpu .5 --update-monitor 40s v1", i), exit.Done)
			o.orch("node resume "+others, exit.Done)
		}
		o.Pass(3 * time.Second)

		deploy := deployOf(t, sizedService("x", 1, 1.4, ""), sizedService("y", 1, 1.4, ""))
		o.predicted(deploy, exit.Done)
		o.orch(deploy, exit.Done)
	})
}
