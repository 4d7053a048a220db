package commands_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

const moveHasNoEffect = "the move has no effect on which of them runs the task"

// In a sharedRig, n0 and n1 share an engine, and n2 is on another host.
type sharedRig struct {
	*volumeRig
	manager, other int // which of the two manages the volumes, and which does not
}

// withSharedEngine runs a test that also fails if db ever runs twice.
func withSharedEngine(t *testing.T, test func(*testing.T, sharedRig)) {
	peertest.Test(t, peertest.Options{Volumes: true, OwnOracle: true, Silent: true}, func(t *testing.T, c *peertest.Cluster) {
		for range 3 {
			c.Add(peertest.EightCPUs).Volumes.Started = func(string, runtime.Spec, []peertest.Mount) {
				if peertest.Running(2, "db", c.Nodes...)() == "" {
					t.Error("got two containers of db, want one writer")
				}
			}
		}
		c.ShareEngine(c.Nodes[:2]...)
		c.Nodes[0].StartFresh()
		c.RestartAll()
		c.Settle(30*time.Second, c.Nodes...)

		r := sharedRig{volumeRig: &volumeRig{Cluster: c}, other: 1}
		if c.Nodes[1].ID < c.Nodes[0].ID {
			r.manager, r.other = 1, 0
		}
		r.connect()
		r.must("volume create app --node n0")
		r.write(0, "app", "current")
		test(t, r)
	})
}

// runAt starts a job with the volume app on one of the nodes that share the engine.
func (r sharedRig) runAt(node int, job string, flags ...string) {
	r.T.Helper()
	r.must(fmt.Sprint("node cordon n", 1-node))
	r.must(fmt.Sprintf("run --name %s -v app:/data %s %[1]s:1", job, strings.Join(flags, " ")))
	r.awaitTask(job, node)
	r.must(fmt.Sprint("node resume n", 1-node))
}

func TestSharedEngineMoveBetweenHosts(t *testing.T) {
	withSharedEngine(t, func(t *testing.T, r sharedRig) {
		r.runAt(r.other, "db")
		r.must(fmt.Sprint("move db.0 n", r.other))

		// Both moves back meet the same bids, so the task starts beside its target at least once.
		for _, target := range []string{"n0", "n1"} {
			r.must("move db.0 n2")
			r.wantRunsWith(2, "current")

			r.must("move --dry-run db.0 "+target, moveHasNoEffect)
			got := r.must("move db.0 "+target, moveHasNoEffect)
			r.Holds("db is back", peertest.Running(1, "db", r.Nodes[:2]...))

			task, err := r.Nodes[2].Agent.Task(t.Context(), "db.0")
			testkit.Must(t, err)
			if task.NodeName != target {
				got.Want(t, exit.Done, "db.0 started on "+task.NodeName)
			}
		}
	})
}

func TestSharedEngineMoveWithoutEffectWarns(t *testing.T) {
	withSharedEngine(t, func(_ *testing.T, r sharedRig) {
		r.runAt(0, "db")
		r.must("stop db")
		r.must("move db.0 n1 --dry-run", moveHasNoEffect)
		r.must("move db.0 n1", moveHasNoEffect)
	})
}

func TestSharedEngineMoveOfAnonymousVolumes(t *testing.T) {
	withSharedEngine(t, func(_ *testing.T, r sharedRig) {
		r.Play(func(runtime.Spec) fake.Behaviour { return fake.Behaviour{AnonymousPaths: []string{"/data"}} })
		r.must("run --name db db:1")
		r.must("move db.0 n2")
		r.must("stop db")
		r.must(fmt.Sprint("move db.0 n", r.other))
		r.must("restart db")
		r.awaitTask("db", r.other)

		r.must(fmt.Sprint("move db.0 n", r.manager))
		r.Holds("db has moved", peertest.Running(1, "db", r.Nodes[r.manager]))
	})
}

func TestSharedEngineRefusesBlockedMove(t *testing.T) {
	for want, prepare := range map[string]func(sharedRig){
		"runs task worker.0": func(r sharedRig) {
			r.runAt(r.other, "db")
			r.runAt(r.manager, "worker")
		},
		"manages the failover": func(r sharedRig) {
			r.runAt(r.manager, "db", "--copies 1")
			r.wantCopies("app", "n2")
			r.must(fmt.Sprint("node drain n", r.manager))
			r.awaitTask("db", r.other)
		},
	} {
		t.Run(want, func(t *testing.T) {
			withSharedEngine(t, func(t *testing.T, r sharedRig) {
				prepare(r)
				for _, dryRun := range []bool{true, false} {
					r.Refused(api.NotMovable, want)(r.Nodes[2].Agent.MoveTask(t.Context(), "db.0", api.Moving{Node: "n2", DryRun: dryRun}))
				}

				r.must("stop db")
				r.must("move db.0 n2")
				r.must("restart db")
				r.wantRunsWith(2, "current")
			})
		})
	}
}

func TestSharedEngineAlertNamesWhyCopiesStop(t *testing.T) {
	for kind, prepare := range map[api.AlertKind]func(sharedRig){
		api.AlertCopyMissing: func(r sharedRig) { r.runAt(r.other, "db", "--copies 1") },
		api.AlertCopyOld: func(r sharedRig) {
			r.runAt(r.manager, "db", "--copies 1")
			r.wantCopies("app", "n2")
			r.must(fmt.Sprint("node drain n", r.manager))
			r.awaitTask("db", r.other)
		},
	} {
		t.Run(string(kind), func(t *testing.T) {
			withSharedEngine(t, func(t *testing.T, r sharedRig) {
				prepare(r)
				r.wantAlertOf("db")

				resume, drain := fmt.Sprint("node resume n", r.manager), fmt.Sprint("node drain n", r.other)
				alerts, err := r.Nodes[2].Agent.Alerts(t.Context())
				testkit.Must(t, err)
				want := "orch " + resume + " && orch " + drain
				if len(alerts) != 1 || alerts[0].Kind != kind || !strings.HasSuffix(alerts[0].Message, want) {
					t.Fatalf("got %+v, want only %s, ending with %q", alerts, kind, want)
				}

				r.must(resume)
				r.must(drain)
				r.wantRunsWith(r.manager, "current")
				r.wantCopies("app", "n2")
			})
		})
	}
}

func TestSharedEngineDrainBesideCordonedNode(t *testing.T) {
	for _, command := range []string{"stop db", "wait db"} {
		t.Run(command, func(t *testing.T) {
			withSharedEngine(t, func(_ *testing.T, r sharedRig) {
				r.runAt(r.manager, "db")
				r.must(command)
				r.must(fmt.Sprint("node cordon n", r.manager))
				r.must(fmt.Sprint("node drain n", r.other))

				r.must(fmt.Sprint("node drain n", r.manager))
				r.must("restart db")
				r.wantRunsWith(2, "current")
			})
		})
	}
}

func TestSharedEngineDrainWithoutTarget(t *testing.T) {
	withSharedEngine(t, func(t *testing.T, r sharedRig) {
		r.runAt(r.manager, "db")
		r.must("node cordon n2")
		r.must(fmt.Sprint("node drain n", r.manager))

		began := time.Now()
		r.run(fmt.Sprint("node drain n", r.other)).Want(t, exit.Waiting, "no other node")
		if got := time.Since(began); got > time.Minute {
			t.Errorf("the drain gave up after %s, want a minute at most", got)
		}
	})
}

func TestSharedEngineLastDrainWaitsForVolumes(t *testing.T) {
	withSharedEngine(t, func(t *testing.T, r sharedRig) {
		r.runAt(r.manager, "db")
		r.must("stop db")
		r.must("node cordon n2")
		r.must(fmt.Sprint("node drain n", r.manager))
		r.run(fmt.Sprint("node drain n", r.other)).Want(t, exit.Waiting, "no other node")
	})
}

func TestSharedEngineDrainWithNamedAndAnonymousVolumes(t *testing.T) {
	withSharedEngine(t, func(t *testing.T, r sharedRig) {
		r.Play(func(runtime.Spec) fake.Behaviour { return fake.Behaviour{AnonymousPaths: []string{"/kept"}} })
		r.runAt(0, "db")
		r.runAt(1, "worker")
		_, want := anonymousRig{r.volumeRig}.mounted("db.0", "/kept")

		r.must("node drain n0")
		r.wantRunsWith(1, "current")
		if _, got := (anonymousRig{r.volumeRig}).mounted("db.0", "/kept"); got != want {
			t.Errorf("got the anonymous volume %s, want %s", got, want)
		}
	})
}
