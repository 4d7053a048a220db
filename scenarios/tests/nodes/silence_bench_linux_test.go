package nodes_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

const plugRounds = 5

// BenchmarkUnplug measures the time from the power cut of one machine until its process task runs elsewhere.
func BenchmarkUnplug(b *testing.B) {
	for _, nodes := range []int{3, 20} {
		measure := func(b *testing.B, cfg lab.Config, job api.Job) {
			var took []time.Duration
			for len(took) < plugRounds {
				took = append(took, unplugInTurn(b, nodes, cfg, job)...)
			}
			rig.ReportRepairs(b, took)
		}

		name := fmt.Sprint("nodes=", nodes)
		web := rig.Sleeper("web", nodes)
		rig.BesideRelease(b, name, func(b *testing.B, cfg lab.Config) { measure(b, cfg, web) })

		web.Update.Order = rig.NoSpareOrder
		b.Run(name+"/no-spare", func(b *testing.B) { measure(b, lab.Config{}, web) })
	}
}

// unplugInTurn unplugs up to a quarter of a new cluster, one machine at a time, and returns the times of the repairs.
func unplugInTurn(b *testing.B, nodes int, cfg lab.Config, job api.Job) (took []time.Duration) {
	ctx, l := startUnpluggable(b, nodes, cfg)
	witness := l.Nodes()[0]
	rig.Place(ctx, b, l, witness, job, rig.Patience)

	for round, victim := range l.Nodes()[1 : 1+max(1, nodes/4)] {
		rig.TimeUntil(ctx, b, time.Now(), func() bool { return countEvents(ctx, b, witness, api.EventNodeFailed) == round })
		must(b, lab.Pause(ctx, time.Second+rand.N(time.Second))) // so that the fault has no fixed phase to the timers

		var began time.Time
		must(b, l.UnplugHosts(ctx, func() { began = time.Now() }, victim))
		took = append(took, rig.TimeUntil(ctx, b, began, func() bool { return len(runningPIDs(ctx, b, witness, victim.ID())) == nodes }))
	}
	must(b, l.PowerCut(ctx)) // so that this cluster takes no CPU time from the next
	return took
}

// BenchmarkUnplugBesideFarNode is BenchmarkUnplug for a LAN with one more node 80 ms away. It waits for
// the last of many services, so that the far node is almost certainly the coordinator of one.
func BenchmarkUnplugBesideFarNode(b *testing.B) {
	const services = 12
	for _, near := range []int{2, 3} {
		rig.BesideRelease(b, fmt.Sprint("near=", near), func(b *testing.B, cfg lab.Config) {
			rig.ReportRepairs(b, inNewClusters(b, near+1, cfg, func(ctx context.Context, l *lab.Lab) time.Duration {
				victim, far := l.Nodes()[1], l.Nodes()[near]

				// TCP remembers its shortest round trip, so the far node needs new connections.
				must(b, l.Terminate(ctx, far))
				must(b, l.Slow(ctx, far, 80*time.Millisecond))
				must(b, l.Restart(ctx, far))

				for i := range services {
					job := smallSleeper(fmt.Sprint("web", i), near)
					job.Constraints = []string{"node.hostname!=" + far.Name}
					placeOnePerNode(ctx, b, l, job)
				}
				return timeRepair(ctx, b, l, "web", (*lab.Lab).UnplugHosts, victim)
			}))
		})
	}
}

// BenchmarkUnplugMost measures the time from the power cut of four of five machines until a single worker runs on the fifth. It also
// kills and freezes them instead.
func BenchmarkUnplugMost(b *testing.B) {
	for _, fault := range []struct {
		name  string
		begin hostFault
	}{{"unplug", (*lab.Lab).UnplugHosts}, {"kill", (*lab.Lab).KillHosts}, {"freeze", freezeHosts}} {
		rig.BesideRelease(b, fault.name, func(b *testing.B, cfg lab.Config) {
			rig.ReportRepairs(b, inNewClusters(b, 5, cfg, func(ctx context.Context, l *lab.Lab) time.Duration {
				survivor := rig.Others(l, placeWorker(ctx, b, l))[0]
				return timeRepair(ctx, b, l, "worker", fault.begin, rig.Others(l, survivor)...)
			}))
		})
	}
}

// freezeHosts is a [hostFault].
func freezeHosts(l *lab.Lab, ctx context.Context, began func(), nodes ...*lab.Node) (err error) {
	began()
	for _, n := range nodes {
		err = errors.Join(err, l.FreezeHost(ctx, n))
	}
	return err
}

// BenchmarkFirstAlert measures the time from a fault among five nodes until the first node lists an alert about a connection.
func BenchmarkFirstAlert(b *testing.B) {
	isAboutConnection := func(a api.Alert) bool { return a.Kind == api.AlertNodeCutOff || a.Kind == api.AlertNodeAway }
	for _, fault := range []struct {
		name  string
		begin func(context.Context, *lab.Lab) error
	}{
		{"most-off", func(ctx context.Context, l *lab.Lab) error { return l.UnplugHosts(ctx, func() {}, l.Nodes()[1:]...) }},
		{"broken-link", func(ctx context.Context, l *lab.Lab) error {
			return l.Cut(ctx, &lab.Cut{From: l.Nodes()[1:2], To: l.Nodes()[2:3], BothWays: true, Loss: lab.Silence})
		}},
	} {
		rig.BesideRelease(b, fault.name, func(b *testing.B, cfg lab.Config) {
			rig.ReportRepairs(b, inNewClusters(b, 5, cfg, func(ctx context.Context, l *lab.Lab) time.Duration {
				calmDown(ctx, b)
				began := time.Now()
				must(b, fault.begin(ctx, l))

				return rig.TimeUntil(ctx, b, began, func() bool {
					alerts, err := l.Nodes()[0].Service().Alerts(ctx)
					must(b, err)
					return slices.ContainsFunc(alerts, isAboutConnection)
				})
			}))
		})
	}
}

// inNewClusters takes a measurement in each of plugRounds new clusters, so that no round affects the next.
func inNewClusters[T any](b *testing.B, nodes int, cfg lab.Config, measure func(context.Context, *lab.Lab) T) (results []T) {
	for range plugRounds {
		ctx, l := startUnpluggable(b, nodes, cfg)
		results = append(results, measure(ctx, l))
		must(b, l.PowerCut(ctx))
	}
	return results
}

// calmDown waits until no node is new. The wait has a random part, so that a fault has no fixed phase to the timers.
func calmDown(ctx context.Context, b *testing.B) {
	must(b, lab.Pause(ctx, 5*time.Second+rand.N(5*time.Second)))
}

// smallSleeper is like sleeper, but one node has capacity for all tasks of a benchmark.
func smallSleeper(name string, replicas int) api.Job {
	job := rig.Sleeper(name, replicas)
	job.Resources = api.Resources{CPUs: 10, Memory: 8 << 20}
	return job
}

// placeOnePerNode places the tasks of a job on different nodes, and then lifts that limit for repairs.
func placeOnePerNode(ctx context.Context, b *testing.B, l *lab.Lab, job api.Job) {
	limited := job
	limited.MaxPerNode = 1
	rig.Place(ctx, b, l, l.Nodes()[0], limited, rig.Patience)

	_, err := l.Nodes()[0].Service().Put(ctx, job, api.WriteOptions{})
	must(b, err)
}

// placeWorker runs a service that has one task and no clients, and returns its node.
func placeWorker(ctx context.Context, b *testing.B, l *lab.Lab) *lab.Node {
	rig.Place(ctx, b, l, l.Nodes()[0], smallSleeper("worker", 1), rig.Patience)
	return l.NodeByID(rig.TasksOf(ctx, b, l.Nodes()[0], "worker")[0].Node)
}

// timeRepair ends the victims, and returns the time until all tasks whose names have the prefix run on other nodes.
func timeRepair(ctx context.Context, b *testing.B, l *lab.Lab, prefix string, fault hostFault, victims ...*lab.Node) time.Duration {
	isVictim := func(n *lab.Node) bool { return slices.Contains(victims, n) }
	witness := slices.DeleteFunc(l.Nodes(), isVictim)[0]
	hasBegun := false
	countRunning := func() int {
		tasks, err := witness.Service().Tasks(ctx, api.TaskFilter{State: api.Running})
		must(b, err)
		return len(slices.DeleteFunc(tasks, func(task api.Task) bool {
			return !strings.HasPrefix(task.Job, prefix) || hasBegun && isVictim(l.NodeByID(task.Node))
		}))
	}
	calmDown(ctx, b)
	want := countRunning()

	var began time.Time
	must(b, fault(l, ctx, func() { began = time.Now() }, victims...))
	hasBegun = true
	return rig.TimeUntil(ctx, b, began, func() bool { return countRunning() == want })
}

// BenchmarkFalseDeaths counts how often any node declares a live node dead, how often the first node finds one silent, and how many
// original tasks are stopped.
func BenchmarkFalseDeaths(b *testing.B) {
	const nodes, faultTime = 10, time.Minute
	for _, fault := range []struct {
		name string
		play func(context.Context, *testing.B, *lab.Lab)
	}{
		{"stalls", func(ctx context.Context, b *testing.B, l *lab.Lab) {
			for i := range 100 {
				resume := stall(ctx, b, l, l.Nodes()[1+i%(nodes-1)])
				must(b, lab.Pause(ctx, 3*time.Second))
				resume()
			}
		}},
		{"loss", func(ctx context.Context, b *testing.B, l *lab.Lab) {
			defer dropping(ctx, b, l.Nodes()[1], "-m statistic --mode random --probability 0.3")()
			must(b, lab.Pause(ctx, faultTime))
		}},
		{"starved", func(ctx context.Context, _ *testing.B, _ *lab.Lab) {
			ctx, cancel := context.WithTimeout(ctx, faultTime)
			defer cancel()
			var burners sync.WaitGroup
			for range 64 {
				burners.Go(func() {
					cmd := exec.CommandContext(ctx, "sh", "-c", "while :; do :; done")
					cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // the kernel may share the cores by session
					_ = cmd.Run()                                        // it ends by being killed
				})
			}
			burners.Wait()
		}},
	} {
		rig.BesideRelease(b, fault.name, func(b *testing.B, cfg lab.Config) {
			ctx, l := startUnpluggable(b, nodes, cfg)
			witness := l.Nodes()[0]
			placeEvenly(ctx, b, l, witness, rig.Sleeper("web", nodes))
			originals := rig.TasksOf(ctx, b, witness, "web")
			began := time.Now()

			fault.play(ctx, b, l)
			must(b, lab.Pause(ctx, 10*time.Second))

			now := runningPIDs(ctx, b, witness)
			stopped := slices.DeleteFunc(originals, func(task api.Task) bool { return slices.Contains(now, task.PID) })
			for _, task := range stopped {
				b.Logf("the original of %s was stopped:\n%s", task.ID, strings.Join(placementHistory(ctx, l, task.ID, began), "\n"))
			}

			// One node can declare a death that the others never hear of, so all are queried.
			deaths := 0
			for _, n := range l.Nodes() {
				deaths += countEvents(ctx, b, n, api.EventNodeFailed)
			}

			b.ReportMetric(float64(deaths), "deaths")
			b.ReportMetric(float64(countEvents(ctx, b, witness, api.EventNodeSilent)), "silences")
			b.ReportMetric(float64(len(stopped)), "originals-stopped")
		})
	}
}
