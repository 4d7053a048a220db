package nodes_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/historytest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestRetriesDuringAStall stops an agent for so long that the others close its connections. The requests that it then finds in its
// sockets were retried elsewhere, and their connections are still open, as behind a proxy. Virtual time cannot stop a process.
func TestRetriesDuringAStall(t *testing.T) {
	historytest.SkipUnlessWanted(t)
	rig.Parallel(t)
	ctx, l := rig.StartLab(t, 4, rig.Roomy())
	rig.AwaitActing(ctx, t, l)

	got := retryDuring(ctx, t, l, 2, func() { stallAgent(ctx, t, l, l.Nodes()[3], 7*time.Second) })
	if got.ran == 0 || got.ranTwice > 0 || got.cameBack > 0 {
		t.Errorf("got %+v, want some jobs, of which none ran twice or came back", got)
	}
}

func stallAgent(ctx context.Context, t testing.TB, l *lab.Lab, n *lab.Node, d time.Duration) {
	must(t, l.Pause(n))
	rig.LetClientsWork(ctx, t, d)
	must(t, l.Resume(n))
}

func workloadOn(l *lab.Lab, clients int, job api.Job) historytest.Workload {
	nodes := l.Nodes()
	return historytest.Workload{Nodes: len(nodes), Node: func(i int) api.Service { return nodes[i].Client() }, Job: job, Clients: clients}
}

type retryResult struct{ ran, ranTwice, cameBack int }

// retryDuring runs at-most-once jobs from retrying clients while faults are injected.
func retryDuring(ctx context.Context, t testing.TB, l *lab.Lab, clients int, injectFaults func()) (result retryResult) {
	diary := filepath.Join(l.Dir(), "diary")
	job := rig.Sleeper("once", 1)
	job.Command = []string{"/bin/sh", "-c", "echo $ORCH_JOB >>" + diary}
	removed := workloadOn(l, clients, job).RunWithRetries(ctx, injectFaults)

	// A duplicate needs time to run.
	var jobs []api.Job
	for _, n := range l.Nodes() {
		must(t, lab.Eventually(ctx, "all jobs have ended", func() (err error) {
			jobs, err = n.Service().Jobs(ctx)
			for _, j := range jobs {
				if j.Type == api.BatchJob && j.Status.State != api.JobComplete && j.Status.State != api.JobFailed {
					return fmt.Errorf("on %s, %s is %+v", n.Name, j.Name, *j.Status)
				}
			}
			return err
		}))
	}

	runs := strings.Fields(testkit.Read(t, diary))
	slices.Sort(runs)
	result.ran = len(slices.Compact(slices.Clone(runs)))
	result.ranTwice = len(runs) - result.ran
	for _, j := range jobs {
		if slices.Contains(removed, j.Name) {
			result.cameBack++
		}
	}
	return result
}

// BenchmarkHistories counts the anomalies that clients see if they send each request to a random node. It fails if this build has any.
func BenchmarkHistories(b *testing.B) {
	for _, nodes := range []int{5, 20} {
		rig.BesideRelease(b, fmt.Sprint("nodes=", nodes), func(b *testing.B, cfg lab.Config) {
			isRelease := cfg.BinaryOf != nil
			ctx := rig.Deadline(b, 5*time.Minute)
			l := rig.StartWithTasks(ctx, b, nodes, rig.OnRoomyLAN(cfg))

			wrong := 0
			for seed := range uint64(10) {
				work := workloadOn(l, 6, rig.Sleeper(fmt.Sprint("web", seed), 0))
				work.Seed = seed
				isLinearizable, err := work.IsLinearizable(ctx, 40)
				must(b, err)
				if !isLinearizable {
					wrong++
				}
			}

			b.ReportMetric(float64(wrong), "wrong-of-10")
			if wrong > 0 && !isRelease {
				b.Errorf("%d histories are not linearizable, want 0", wrong)
			}
		})
	}

	rig.BesideRelease(b, "faults", func(b *testing.B, cfg lab.Config) {
		isRelease := cfg.BinaryOf != nil
		ctx := rig.Deadline(b, 5*time.Minute)
		l := rig.StartWithTasks(ctx, b, 5, rig.OnRoomyLAN(cfg))
		got := retryDuring(ctx, b, l, 4, func() {
			for i, stall := range []time.Duration{2 * time.Second, 4 * time.Second, 15 * time.Second} {
				stallAgent(ctx, b, l, l.Nodes()[i], stall)
				rig.LetClientsWork(ctx, b, 4*time.Second)
			}
			for i, end := range []func(context.Context, *lab.Node) error{l.Kill, l.Terminate} {
				must(b, end(ctx, l.Nodes()[3+i]))
				rig.LetClientsWork(ctx, b, 2*time.Second)
				rig.BringBack(ctx, b, l, l.Nodes()[3+i])
				rig.LetClientsWork(ctx, b, 2*time.Second)
			}
		})

		b.ReportMetric(float64(got.ran), "jobs")
		b.ReportMetric(float64(got.ranTwice), "ran-twice")
		b.ReportMetric(float64(got.cameBack), "came-back")
		if got.ranTwice+got.cameBack > 0 && !isRelease {
			b.Errorf("got %+v, want no job that ran twice or came back", got)
		}
	})
}
