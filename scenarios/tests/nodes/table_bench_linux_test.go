package nodes_test

import (
	"context"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

var tableJobs = flag.Int("table.jobs", 5000, "the number of jobs in the large table of BenchmarkLargeTable")

// BenchmarkLargeTable measures five nodes beside 500 and beside 5,000 jobs that are finished,
// running or removed. For each state and size, it reports the CPU time of all agents for a new job
// (cpu-ms), the median time until that job runs (p50-ms), and the share of a core that an idle
// agent uses (idle-%cpu). The ratio compares the CPU times of the two sizes.
func BenchmarkLargeTable(b *testing.B) {
	cfg := rig.Roomy()
	cfg.Profile = "lan" // the fast profile's gossip would dominate the idle cost

	rig.OnBothBuilds(b, cfg, func(b *testing.B, cfg lab.Config) {
		b.Run("finished", func(b *testing.B) {
			measureTables(b, cfg, tableState{"finished", addFinished})
		})

		// Starting the jobs takes most of the time, so these two states share them.
		b.Run("running-removed", func(b *testing.B) {
			measureTables(b, cfg, tableState{"running", addRunning}, tableState{"removed", removeOld})
		})
	})
}

// A tableState is a state of the old jobs, with the function that brings them into it.
type tableState struct {
	name  string
	enter func(ctx context.Context, b *testing.B, l *lab.Lab, jobs int)
}

// measureTables takes a cluster with a small table through the states, and then one with a large table.
func measureTables(b *testing.B, cfg lab.Config, states ...tableState) {
	for b.Loop() {
		costs := map[string][]time.Duration{}
		for _, jobs := range []int{*tableJobs / 10, *tableJobs} {
			_, l := rig.StartLab(b, 5, cfg)
			ctx := rig.Deadline(b, 30*time.Minute)
			rig.AwaitActing(ctx, b, l)

			for _, state := range states {
				state.enter(ctx, b, l, jobs)
				cpu := measureNewJobs(ctx, b, l, fmt.Sprint(state.name, "-", jobs))
				costs[state.name] = append(costs[state.name], cpu)
			}
			must(b, l.Close())
		}

		for state, cpu := range costs {
			rig.Report(b, rig.Millis(cpu[1])/rig.Millis(cpu[0]), state+"-ratio")
		}
	}
}

// measureNewJobs reports the cost of idling and of new jobs under the given label. It returns the
// CPU time for one job, which includes the idling until the next one.
func measureNewJobs(ctx context.Context, b *testing.B, l *lab.Lab, label string) time.Duration {
	const (
		newJobs    = 50
		settleTime = 35 * time.Second // until the tables are synced, and no task counts as new
		idleTime   = 30 * time.Second
	)
	nodes, pids := l.Nodes(), rig.PIDsOf(l)

	must(b, lab.Pause(ctx, settleTime))
	before := rig.Usage(b, pids).CPU
	must(b, lab.Pause(ctx, idleTime))
	idle := rig.Usage(b, pids).CPU - before

	var times []time.Duration
	before = rig.Usage(b, pids).CPU
	for i := range newJobs {
		_, ran, err := rig.RunOne(ctx, nodes[i%len(nodes)], fmt.Sprint("beside-", label, "-", i))
		must(b, err)
		times = append(times, ran)
		must(b, lab.Pause(ctx, 200*time.Millisecond))
	}
	perJob := (rig.Usage(b, pids).CPU - before) / newJobs

	rig.Report(b, 100*idle.Seconds()/idleTime.Seconds()/float64(len(nodes)), label+"-idle-%cpu")
	rig.Report(b, rig.Millis(perJob), label+"-cpu-ms")
	rig.Report(b, rig.Millis(rig.Median(times)), label+"-p50-ms")
	return perJob
}

func addFinished(ctx context.Context, b *testing.B, l *lab.Lab, jobs int) {
	rig.SubmitMany(ctx, b, l, 0, jobs, func(i int) api.Job {
		job := rig.Sleeper(rig.OldJobName(i), 1)
		job.Type = api.BatchJob
		job.Command = []string{"true"}
		return job
	})
	rig.AwaitOld(ctx, b, l, jobs, api.GoalComplete)
}

func addRunning(ctx context.Context, b *testing.B, l *lab.Lab, jobs int) {
	rig.SubmitMany(ctx, b, l, 0, jobs, func(i int) api.Job { return rig.Sleeper(rig.OldJobName(i), 1) })
	rig.AwaitOld(ctx, b, l, jobs, api.GoalRunning)
}

func removeOld(ctx context.Context, b *testing.B, l *lab.Lab, jobs int) {
	rig.RequestMany(b, l, 0, jobs, func(node api.Service, i int) error {
		_, err := node.Remove(ctx, rig.OldJobName(i), api.WriteOptions{})
		return err
	})
	rig.AwaitOld(ctx, b, l, jobs, api.GoalGone)
}
