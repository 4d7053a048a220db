package replicate_test

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
)

var (
	scale = flag.String("pgbench-scale", "65", "size of the database of BenchmarkPostgres, in 15 MB")
	every = flag.Duration("copy-every", time.Minute, "time between two copies of BenchmarkPostgres")
)

// BenchmarkPostgres replicates a database each minute while pgbench writes 300 transactions a second to it. The processor time is that of
// both nodes, without the fence process.
func BenchmarkPostgres(b *testing.B) {
	volumetest.Postgres.Need(b)
	r := newRig(b)
	r.start(b, volumetest.Postgres, "-e", "SCALE="+*scale, "-e", "REST=1")
	began, used := time.Now(), testkit.CPUTime(b)
	r.update(b)
	b.Logf("the first copy: %s, %s of processor time", time.Since(began), testkit.CPUTime(b)-used)
	var pauses []time.Duration
	var sent int64
	used = 0
	for ticks := time.Tick(*every); b.Loop(); {
		<-ticks
		before := testkit.CPUTime(b)
		out := r.update(b)
		used += testkit.CPUTime(b) - before
		pauses, sent = append(pauses, out.Pause), sent+out.SentBytes
		b.Logf("pause %s, sent %d MB, %s of processor time", out.Pause, out.SentBytes>>20, testkit.CPUTime(b)-before)
	}
	slices.Sort(pauses)
	n := len(pauses)
	b.ReportMetric(float64(pauses[n/2].Milliseconds()), "ms-pause")
	b.ReportMetric(float64(pauses[(99*n-1)/100].Milliseconds()), "ms-p99")
	b.ReportMetric(float64(pauses[n-1].Milliseconds()), "ms-longest")
	b.ReportMetric(float64(sent>>20)/float64(n), "MB/copy")
	b.ReportMetric(used.Seconds()/float64(n), "cpu-s/copy")
}
