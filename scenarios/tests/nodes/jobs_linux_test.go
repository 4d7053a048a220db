package nodes_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkJob submits jobs of one process to five nodes, one after the other. It reports the median times until
// a job is acknowledged (ack-p50-ms) and until its process runs (run-p50-ms), and how often a plain program starts
// such a process in the latter time (ratio).
func BenchmarkJob(b *testing.B) {
	const count = 50
	ctx, lab := rig.StartLab(b, 5, rig.Roomy())
	var acked, ran, plain []time.Duration
	for b.Loop() {
		for i := range count {
			ack, run, err := rig.RunOne(ctx, lab.Nodes()[i%5], fmt.Sprintf("one-%d-%d", b.N, len(ran)))
			must(b, err)
			acked, ran = append(acked, ack), append(ran, run)
			plain = append(plain, startPlainly(b, wrapperOf(b, lab), 1))
		}
	}
	b.ReportMetric(rig.Millis(rig.Median(acked)), "ack-p50-ms")
	b.ReportMetric(rig.Millis(rig.Median(ran)), "run-p50-ms")
	b.ReportMetric(float64(rig.Median(ran))/float64(rig.Median(plain)), "ratio")
}

// BenchmarkEightClients has eight clients submit jobs of one process to five nodes, each the next one as soon as the
// last one runs. It reports how many run in a second (jobs/s), how many that are for each that a plain program starts
// in that time (of-plain), and the processor time of the agents for each (agents-ms/job).
func BenchmarkEightClients(b *testing.B) {
	const clients, each = 8, 50
	var rates, shares, used []float64
	for b.Loop() {
		ctx, lab := rig.StartLab(b, 5, rig.Roomy())
		rig.AwaitActing(ctx, b, lab)
		before, began := rig.Usage(b, rig.PIDsOf(lab)), time.Now()
		must(b, rig.RunFromClients(ctx, lab, clients, each))
		took, cpu := time.Since(began), rig.Usage(b, rig.PIDsOf(lab)).CPU-before.CPU
		wrapper := wrapperOf(b, lab)
		must(b, lab.Close())
		plain := startPlainly(b, wrapper, clients*each)
		rates = append(rates, clients*each/took.Seconds())
		shares = append(shares, plain.Seconds()/took.Seconds())
		used = append(used, rig.Millis(cpu)/(clients*each))
	}
	b.ReportMetric(rig.Median(rates), "jobs/s")
	b.ReportMetric(rig.Median(shares), "of-plain")
	b.ReportMetric(rig.Median(used), "agents-ms/job")
}
