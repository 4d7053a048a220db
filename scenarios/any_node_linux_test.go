package scenarios_test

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
)

// TestRetriesDuringAStall stops an agent for so long that the others close its connections. The requests that it then finds in its
// sockets were retried elsewhere, and their connections are still open, as behind a proxy. Virtual time cannot stop a process.
func TestRetriesDuringAStall(t *testing.T) {
	historytest.SkipUnlessWanted(t)
	parallel(t)
	ctx, l := startLab(t, 4, roomy())
	awaitActing(ctx, t, l)

	got := retryDuring(ctx, t, l, 2, func() { stallAgent(ctx, t, l, l.Nodes()[3], 7*time.Second) })
	if got.ran == 0 || got.ranTwice > 0 || got.cameBack > 0 {
		t.Errorf("got %+v, want some jobs, of which none ran twice or came back", got)
	}
}

func letClientsWork(ctx context.Context, t testing.TB, d time.Duration) {
	must(t, lab.Throughout(ctx, d, func() error { return nil }))
}

func stallAgent(ctx context.Context, t testing.TB, l *lab.Lab, n *lab.Node, d time.Duration) {
	must(t, l.Pause(n))
	letClientsWork(ctx, t, d)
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
	job := sleeper("once", 1)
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

// onRoomyLAN gives the nodes of a lab the timing of a real cluster, and the capacity of [roomy].
func onRoomyLAN(cfg lab.Config) lab.Config {
	cfg.Profile = "lan"
	cfg.Resources = roomy().Resources
	return cfg
}

// BenchmarkHistories counts the anomalies that clients see if they send each request to a random node. It fails if this build has any.
func BenchmarkHistories(b *testing.B) {
	for _, nodes := range []int{5, 20} {
		besideRelease(b, fmt.Sprint("nodes=", nodes), func(b *testing.B, cfg lab.Config) {
			isRelease := cfg.BinaryOf != nil
			ctx := deadline(b, 5*time.Minute)
			l := startWithTasks(ctx, b, nodes, onRoomyLAN(cfg))

			wrong := 0
			for seed := range uint64(10) {
				work := workloadOn(l, 6, sleeper(fmt.Sprint("web", seed), 0))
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

	besideRelease(b, "faults", func(b *testing.B, cfg lab.Config) {
		isRelease := cfg.BinaryOf != nil
		ctx := deadline(b, 5*time.Minute)
		l := startWithTasks(ctx, b, 5, onRoomyLAN(cfg))
		got := retryDuring(ctx, b, l, 4, func() {
			for i, stall := range []time.Duration{2 * time.Second, 4 * time.Second, 15 * time.Second} {
				stallAgent(ctx, b, l, l.Nodes()[i], stall)
				letClientsWork(ctx, b, 4*time.Second)
			}
			for i, end := range []func(context.Context, *lab.Node) error{l.Kill, l.Terminate} {
				must(b, end(ctx, l.Nodes()[3+i]))
				letClientsWork(ctx, b, 2*time.Second)
				bringBack(ctx, b, l, l.Nodes()[3+i])
				letClientsWork(ctx, b, 2*time.Second)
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

// benchmarkDistantNode measures requests and deploys on five nodes, of which the last is 80 ms away. It sends them to a near node, and
// through the distant one.
func benchmarkDistantNode(b *testing.B, cfg lab.Config) {
	cfg.Network = true
	cfg.Uplinks = true
	cfg.Delays = map[string]time.Duration{"n5": 80 * time.Millisecond}
	ctx, l := startDocker(b, 5, onRoomyLAN(cfg))
	letClientsWork(ctx, b, 5*time.Second) // new nodes place nothing at first

	for i, place := range []string{"near", "far"} {
		node := l.Nodes()[4*i]
		times := map[string][]time.Duration{}
		for number := range 30 {
			name := fmt.Sprint(place, number)
			job := boxes(b, name, 0)
			began := time.Now()
			_, err := node.Client().Submit(ctx, job, api.WriteOptions{})
			must(b, err)
			times["write"] = append(times["write"], time.Since(began))

			began = time.Now()
			_, err = node.Client().Job(ctx, name)
			must(b, err)
			times["read"] = append(times["read"], time.Since(began))
		}
		for kind, all := range times {
			b.ReportMetric(millis(median(all)), place+"-"+kind+"-p50-ms")
			b.ReportMetric(millis(slices.Max(all)), place+"-"+kind+"-max-ms")
		}

		services := "services:\n"
		for number := range 10 {
			services += fmt.Sprintf("  s%d: {image: %q, command: [sleep], pull_policy: never}\n", number, tinyTag(b))
		}
		file := filepath.Join(l.Dir(), "compose.yaml")
		testkit.Write(b, file, services)
		began := time.Now()
		typist(ctx, b, l, node)(0, "deploy", "-p", place, "-f", file)
		b.ReportMetric(time.Since(began).Seconds(), place+"-deploy-s")
	}
}
