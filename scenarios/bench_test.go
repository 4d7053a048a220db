package scenarios_test

import (
	"context"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
)

// BenchmarkHeal kills ten hosts one after the other. It reports the median times until a death was
// noticed and until the job was repaired.
func BenchmarkHeal(b *testing.B) {
	ctx, lab := startLab(b, 5, lab.Config{})
	submit(ctx, b, lab.Nodes()[0], sleeper("web", 6))
	measureRepairs(ctx, b, lab, 20*time.Second)
}

// measureRepairs kills ten hosts in each loop, always the one with most of the six tasks of web,
// and reports the median times.
func measureRepairs(ctx context.Context, b *testing.B, lab *lab.Lab, patience time.Duration) {
	b.Helper()
	settle(ctx, b, lab, "web", 6, patience)
	var noticed, healed []time.Duration
	for b.Loop() {
		for range 10 {
			victim := fullest(ctx, b, lab, "web")
			r := healOnce(ctx, b, lab, victim)
			noticed, healed = append(noticed, r.Noticed), append(healed, r.Healed)
			bringBack(ctx, b, lab, victim)
			settle(ctx, b, lab, "web", 6, patience)
		}
	}
	b.ReportMetric(millis(median(noticed)), "detect-p50-ms")
	b.ReportMetric(millis(median(healed)), "repair-p50-ms")
}

// healOnce kills a host and waits until the other ones run six tasks of web, each once.
func healOnce(ctx context.Context, b testing.TB, lab *lab.Lab, victim *lab.Node) lab.Repair {
	b.Helper()
	within, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	r, err := lab.Heal(within, victim, "web", 6)
	if err != nil {
		b.Fatalf("after the death of %s: %v", victim.Name, err)
	}
	settle(ctx, b, lab, "web", 6, 20*time.Second)
	return r
}

// BenchmarkForm30 reports how long thirty nodes take to form a cluster, and to run
// three hundred tasks.
func BenchmarkForm30(b *testing.B) {
	var formed, placed []time.Duration
	for b.Loop() {
		ctx, lab := newLab(b, lab.Config{Profile: "lan"})
		formed = append(formed, form(ctx, b, lab, 30))
		began := time.Now()
		submit(ctx, b, lab.Nodes()[17], sleeper("many", 300))
		settle(ctx, b, lab, "many", 300, 60*time.Second)
		placed = append(placed, time.Since(began))
		must(b, lab.Close())
	}
	b.ReportMetric(median(formed).Seconds(), "form-s")
	b.ReportMetric(median(placed).Seconds(), "place-300-s")
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
