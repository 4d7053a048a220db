package scenarios_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// BenchmarkJob submits jobs of one process to five nodes, one after the other. It reports the median times until
// a job is acknowledged (ack-p50-ms) and until its process runs (run-p50-ms), and how often a plain program starts
// such a process in the latter time (ratio).
func BenchmarkJob(b *testing.B) {
	const count = 50
	ctx, lab := startLab(b, 5, roomy())
	var acked, ran, plain []time.Duration
	for b.Loop() {
		for i := range count {
			ack, run, err := runOne(ctx, lab.Nodes()[i%5], fmt.Sprintf("one-%d-%d", b.N, len(ran)))
			must(b, err)
			acked, ran = append(acked, ack), append(ran, run)
			plain = append(plain, startPlainly(b, wrapperOf(b, lab), 1))
		}
	}
	b.ReportMetric(millis(median(acked)), "ack-p50-ms")
	b.ReportMetric(millis(median(ran)), "run-p50-ms")
	b.ReportMetric(float64(median(ran))/float64(median(plain)), "ratio")
}

// BenchmarkEightClients has eight clients submit jobs of one process to five nodes, each the next one as soon as the
// last one runs. It reports how many run in a second (jobs/s), how many that are for each that a plain program starts
// in that time (of-plain), and the processor time of the agents for each (agents-ms/job).
func BenchmarkEightClients(b *testing.B) {
	const clients, each = 8, 50
	var rates, shares, used []float64
	for b.Loop() {
		ctx, lab := startLab(b, 5, roomy())
		awaitActing(ctx, b, lab)
		before, began := usage(b, pidsOf(lab)), time.Now()
		must(b, runFromClients(ctx, lab, clients, each))
		took, cpu := time.Since(began), usage(b, pidsOf(lab)).CPU-before.CPU
		wrapper := wrapperOf(b, lab)
		must(b, lab.Close())
		plain := startPlainly(b, wrapper, clients*each)
		rates = append(rates, clients*each/took.Seconds())
		shares = append(shares, plain.Seconds()/took.Seconds())
		used = append(used, millis(cpu)/(clients*each))
	}
	b.ReportMetric(median(rates), "jobs/s")
	b.ReportMetric(median(shares), "of-plain")
	b.ReportMetric(median(used), "agents-ms/job")
}

// runFromClients has so many clients submit so many jobs each, the next one as soon as the last one runs.
func runFromClients(ctx context.Context, lab *lab.Lab, clients, each int) error {
	nodes := lab.Nodes()
	var group errgroup.Group
	for c := range clients {
		group.Go(func() error {
			for i := range each {
				if _, _, err := runOne(ctx, nodes[c%len(nodes)], fmt.Sprintf("many-%d-%d", c, i)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}

// awaitActing runs a few jobs. The nodes of a new cluster place nothing for two seconds, which is not what is to be measured.
func awaitActing(ctx context.Context, b testing.TB, lab *lab.Lab) {
	b.Helper()
	for i, n := range lab.Nodes() {
		_, _, err := runOne(ctx, n, fmt.Sprint("first-", i))
		must(b, err)
	}
}

// roomy configures a lab whose nodes have room for thousands of tasks.
func roomy() lab.Config {
	return lab.Config{Resources: api.Resources{CPUs: 1000 * api.Core, Memory: 1000 << 30}}
}

// runOne submits a job of one process, and returns how long it took until it was acknowledged, and until it ran.
func runOne(ctx context.Context, n *lab.Node, name string) (acked, ran time.Duration, err error) {
	job := sleeper(name, 1)
	job.Resources.CPUs, job.Resources.Memory = 10, 1<<20
	began := time.Now()
	if _, err := n.Client().Submit(ctx, job, api.WriteOptions{}); err != nil {
		return 0, 0, err
	}
	acked = time.Since(began)
	if _, reached, err := n.Client().WaitJob(ctx, name, api.GoalRunning); err != nil || !reached {
		return 0, 0, fmt.Errorf("wait until %s runs: reached %t, %v", name, reached, err)
	}
	return acked, time.Since(began), nil
}
