package commands_test

import (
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

// These tests check the safeguards that updates, drains and moves share.

const (
	warmUp = 15 * time.Second // until a task of the image "slow" is healthy
	never  = 24 * time.Hour

	downtimeWarning = "had downtime"
)

// onSmallNodes runs a test on nodes with two CPUs each. An image's name says how its tasks behave.
func onSmallNodes(t *testing.T, nodes int, test func(*testing.T, *operator)) {
	options := peertest.Options{Nodes: nodes, Volumes: true, Capacity: api.Resources{CPUs: 2000, Memory: 8 << 30}}
	peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			switch s.Image {
			case "slow":
				return fake.Behaviour{HealthyAfter: warmUp, StopTakes: 2 * time.Second}
			case "sick":
				return fake.Behaviour{HealthyAfter: never}
			case "short":
				return fake.Behaviour{Ends: true, RunFor: time.Duration(6+s.Labels.Slot%7) * time.Second}
			}
			return fake.Behaviour{}
		})
		test(t, &operator{c, c.Nodes[0]})
	})
}

// fillWithBatch submits more batch tasks than fit.
func (o *operator) fillWithBatch(image string, priority int) {
	work := peertest.Container("work", image, 150)
	work.Type = api.BatchJob
	work.Priority = priority
	work.Resources.CPUs = 500
	o.Submit(o.node, work)
	o.Pass(warmUp + 2*time.Second)
}

// wantReady checks how many of the job's "slow" containers were still healthy whenever one had exited.
func (o *operator) wantReady(job string, want int) {
	o.T.Helper()
	started := map[string]time.Time{}
	for _, entry := range o.History() {
		if entry.Labels.Job == job && entry.Event == fake.Ran {
			started[entry.ID] = entry.At
		}
		if entry.Labels.Job != job || entry.Event != fake.Ended {
			continue
		}

		delete(started, entry.ID)
		got := 0
		for _, at := range started {
			if entry.At.Sub(at) >= warmUp {
				got++
			}
		}
		if got < want {
			o.T.Errorf("got %d healthy tasks after %s exited, want at least %d", got, entry.Labels.Task(), want)
		}
	}
}

// exitTime returns when the job's last container exited on the node, or the zero time.
func (o *operator) exitTime(job string, node *peertest.Node) (at time.Time) {
	for _, entry := range node.Engine.History() {
		if entry.Labels.Job == job && entry.Event == fake.Ended {
			at = entry.At
		}
	}
	return at
}

func TestReplacementTakesTheNextFreePlace(t *testing.T) {
	for _, tt := range []struct {
		name, flags, command string
		priority, ready      int
	}{
		{"update", "", "update web -e A=1", -10, 1},
		{"update at equal priority", "", "update web -e A=1", 0, 1},
		{"constraint", "", "update web --constraint node.hostname!=OWNER", 0, 1},
		{"drain", "", "node drain --timeout 2m OWNER", 0, 1},
		{"drain with data", "-v data:/data", "node drain --timeout 2m OWNER", 0, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			onSmallNodes(t, 3, func(t *testing.T, o *operator) {
				o.orch("run --name web --update-order start-first --reserve-cpu 1 "+tt.flags+" slow", exit.Done)
				o.fillWithBatch("short", tt.priority)

				got := o.orch(strings.ReplaceAll(tt.command, "OWNER", o.OwnerOf("web.0").Name), exit.Done)
				if strings.Contains(got.Err, downtimeWarning) {
					t.Errorf("got %q, want no warning", got.Err)
				}
				o.runs("web", "slow")
				o.wantReady("web", tt.ready)
			})
		})
	}
}

func TestReplacementWaitsOnceForCapacity(t *testing.T) {
	const file = "services: {web: {image: %s, scale: 3, deploy: {update_config: {monitor: 1s}, resources: {reservations: {cpus: '0.5'}}}}}"
	onSmallNodes(t, 2, func(t *testing.T, o *operator) {
		o.orch("deploy -p shop "+clitest.Save(t, fmt.Sprintf(file, "v1")), exit.Done)
		o.fillWithBatch("endless", 0)

		began := time.Now()
		o.orch("deploy -p shop "+clitest.Save(t, fmt.Sprintf(file, "v2")), exit.Done, "shop-web.0-2 "+downtimeWarning)
		if got := time.Since(began); got < 30*time.Second || got >= time.Minute {
			t.Errorf("the deploy took %s, want one wait of 30s", got)
		}
	})
}

func TestReplacementDoesNotWaitInVain(t *testing.T) {
	for _, tt := range []struct {
		name, flags string
		lacked      bool
	}{
		{"only services", "--reserve-cpu 2", true},
		{"data", "--reserve-cpu 1 -v data:/data", false},
		{"host port", "--reserve-cpu 1 -p mode=host,published=8080,target=80", false},
		{"limit per node", "--reserve-cpu 1 --max-per-node 1", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			onSmallNodes(t, 1, func(t *testing.T, o *operator) {
				o.orch("run --name web --update-order start-first --update-monitor 1s "+tt.flags+" v1", exit.Done)
				o.fillWithBatch("endless", 0)

				got := o.orch("update web --image v2 --timeout 20s", exit.Done)
				if strings.Contains(got.Err, downtimeWarning) != tt.lacked {
					t.Errorf("got %q, want a warning: %t", got.Err, tt.lacked)
				}
				o.Says("web.0", func(task api.Task) bool { return task.LackedCapacity == tt.lacked })
			})
		})
	}
}

func TestUpdateWarnsOfTheNodeLimit(t *testing.T) {
	for _, tt := range []struct {
		name, flags string
		warns       bool
	}{
		{"every node is at the limit", "-n 2 --max-per-node 1", true},
		{"a node is free", "-n 1 --max-per-node 1", false},
		{"the limit allows another task", "-n 2 --max-per-node 2", false},
		{"stop-first was requested", "-n 2 --max-per-node 1 --update-order stop-first", false},
		{"a host port has the same effect", "-n 2 --max-per-node 1 -p mode=host,published=8080,target=80", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			onSmallNodes(t, 2, func(t *testing.T, o *operator) {
				o.orch("run --name web --update-order start-first --update-monitor 1s "+tt.flags+" v1", exit.Done)

				got := o.orch("update web --image v2", exit.Done)
				if strings.Contains(got.Err, "web.0-1 had downtime: the limit per node") != tt.warns {
					t.Errorf("got %q, want a warning: %t", got.Err, tt.warns)
				}
				o.Says("web.0", func(task api.Task) bool { return task.AtNodeLimit == tt.warns })

				if got := o.orch("update web --label team=shop", exit.Done); strings.Contains(got.Err, "downtime") {
					t.Errorf("got %q for a change that replaces no task, want no warning", got.Err)
				}
			})
		})
	}
}

// runPair starts two healthy tasks of web, on n1 and n2.
func (o *operator) runPair(flags string) {
	o.orch("node cordon n0 n3 n4", exit.Done)
	o.orch("run --name web -n 2 --max-per-node 1 "+flags+" slow", exit.Done)
	o.orch("node resume n0 n3 n4", exit.Done)
	o.Pass(warmUp + 5*time.Second)
}

func TestReplacementsStopOneAfterAnother(t *testing.T) {
	for _, tt := range []struct{ name, flags, command string }{
		{"drain", "--update-order stop-first", "node drain -d n2 n1"},
		{"drain with data", "-v data{{.Task.Slot}}:/data", "node drain -d n2 n1"},
		{"constraint", "--update-order stop-first", "update -d web --constraint node.hostname!=n1 --constraint node.hostname!=n2"},
		{"update without monitoring", "--update-order stop-first --update-monitor 0s", "update -d web -e A=1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			onSmallNodes(t, 5, func(_ *testing.T, o *operator) {
				o.runPair(tt.flags)
				began := o.Now()
				o.orch(tt.command, exit.Done)

				// The next coordinator has to keep the pace.
				o.Within(time.Minute, "one task is replaced", o.StartsReach(began, 1))
				o.Pass(2 * time.Second)
				o.Restart(o.Coordinator(o.node, "web"))

				o.Within(2*time.Minute, "both tasks are replaced", o.StartsReach(began, 2))
				o.wantReady("web", 1)
			})
		})
	}
}

func TestReplacementThatStaysUnhealthyHoldsADrain(t *testing.T) {
	onSmallNodes(t, 5, func(_ *testing.T, o *operator) {
		o.runPair("--update-order stop-first --start-timeout 20s")
		o.Script(fake.Behaviour{HealthyAfter: never})

		o.orch("node drain n1", exit.Done)
		o.orch("node drain n2 --timeout 45s", exit.Waiting, "waiting until web.", "has to be ready first")
		o.wantReady("web", 1)
		o.orch("node drain n2 --force", exit.Done)
	})
}

func TestReplacementOfTasksThatWereNeverHealthy(t *testing.T) {
	for _, order := range []string{api.StartFirst, api.StopFirst} {
		t.Run(order, func(t *testing.T) {
			onSmallNodes(t, 2, func(_ *testing.T, o *operator) {
				o.orch("node cordon n0", exit.Done)
				o.orch("run -d --name web -n 2 --update-order "+order+" sick", exit.Done)
				o.runs("web", "sick sick")
				o.orch("node resume n0", exit.Done)

				o.orch("node drain n1 --timeout 1m", exit.Done)
				o.runs("web", "sick sick")
			})
		})
	}
}

func TestReplacementThatCrashesLeavesTheOldTask(t *testing.T) {
	onSmallNodes(t, 3, func(t *testing.T, o *operator) {
		o.orch("run --name web --update-order start-first v1", exit.Done)
		o.orch("update web --image v2", exit.Done)
		o.runs("web", "v2")
		owner := o.OwnerOf("web.0")

		o.Script(fake.Behaviour{Ends: true, RunFor: 3 * time.Second, ExitCode: 1})
		o.orch("node drain --timeout 90s "+owner.Name, exit.Waiting, "still has web.0", "its replacement failed")
		o.Holds("the old task keeps running", peertest.Running(1, "web", owner))
		if got := runOn(t, o.node.Agent.ServeAPI(), "status -o json").Out; !strings.Contains(got, string(api.AlertTaskCrashing)) {
			t.Errorf("got %s, want the alert %s", got, api.AlertTaskCrashing)
		}

		o.Script(fake.Behaviour{})
		o.orch("node drain --timeout 5m "+owner.Name, exit.Done)
		o.runs("web", "v2")
	})
}

func TestReplacementsDoNotStopForTheSamePlace(t *testing.T) {
	onSmallNodes(t, 2, func(_ *testing.T, o *operator) {
		o.orch("run --name other --reserve-cpu 1 --constraint node.hostname==n0 v1", exit.Done)
		o.orch("node cordon n0", exit.Done)
		o.orch("run --name a --reserve-cpu 1 --update-order stop-first slow", exit.Done)
		o.orch("run --name b --reserve-cpu 1 --update-order stop-first slow", exit.Done)
		o.orch("node resume n0", exit.Done)
		o.Pass(warmUp + 5*time.Second)

		o.orch("node drain n1 --timeout 45s", exit.Waiting, "cannot move")
		o.runs("a", "slow")
		o.runs("b", "slow")
	})
}

func TestGlobalTasksLeaveLast(t *testing.T) {
	for _, tt := range []struct{ name, flags, command string }{
		{"drain", "", "node drain n1"},
		{"forced drain", "-v /srv/web:/data", "node drain n1 --force"},
		{"leave", "", ""},
		{"forced leave", "-v /srv/web:/data", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			onSmallNodes(t, 2, func(t *testing.T, o *operator) {
				node := o.Nodes[1]
				o.orch("run --name logs --type global v1", exit.Done)
				o.orch("node cordon n0", exit.Done)
				o.orch("run --name web "+tt.flags+" slow", exit.Done)
				o.orch("node resume n0", exit.Done)
				o.Pass(warmUp + 5*time.Second)

				cannotMove := tt.flags != ""
				if cannotMove {
					o.orch("node drain n1", exit.Waiting, "cannot move: web.0.")
					o.Pass(time.Minute)
				}
				if tt.command != "" {
					o.orch(tt.command, exit.Done)
				} else {
					testkit.Must(t, node.Agent.Leave(t.Context(), cannotMove))
					o.AwaitLeft(2*time.Minute, node)
				}

				if got, want := o.exitTime("logs", node), o.exitTime("web", node); want.IsZero() || got.Before(want) {
					t.Errorf("the global task exited at %s, want it not before the other task, at %s", got, want)
				}
			})
		})
	}
}
