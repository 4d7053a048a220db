package nodes_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkHeal kills ten hosts one after the other. It reports the median times until a death was
// noticed and until the job was repaired.
func BenchmarkHeal(b *testing.B) {
	ctx, lab := rig.StartLab(b, 5, lab.Config{})
	rig.Submit(ctx, b, lab.Nodes()[0], rig.Sleeper("web", 6))
	rig.MeasureRepairs(ctx, b, lab, 20*time.Second)
}

// BenchmarkForm30 reports how long thirty nodes take to form a cluster, and to run
// three hundred tasks.
func BenchmarkForm30(b *testing.B) {
	var formed, placed []time.Duration
	for b.Loop() {
		ctx, lab := rig.NewLab(b, lab.Config{Profile: "lan"})
		formed = append(formed, form(ctx, b, lab, 30))
		began := time.Now()
		rig.Submit(ctx, b, lab.Nodes()[17], rig.Sleeper("many", 300))
		rig.Settle(ctx, b, lab, "many", 300, 60*time.Second)
		placed = append(placed, time.Since(began))
		must(b, lab.Close())
	}
	b.ReportMetric(rig.Median(formed).Seconds(), "form-s")
	b.ReportMetric(rig.Median(placed).Seconds(), "place-300-s")
}
