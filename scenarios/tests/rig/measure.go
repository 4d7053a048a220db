package rig

import (
	"cmp"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
)

// MeasureRepairs kills ten hosts in each loop, always the one with most of the six tasks of web,
// and reports the median times.
func MeasureRepairs(ctx context.Context, b *testing.B, lab *lab.Lab, patience time.Duration) {
	b.Helper()
	Settle(ctx, b, lab, "web", 6, patience)
	var noticed, healed []time.Duration
	for b.Loop() {
		for range 10 {
			victim := Fullest(ctx, b, lab, "web")
			r := healOnce(ctx, b, lab, victim)
			noticed, healed = append(noticed, r.Noticed), append(healed, r.Healed)
			BringBack(ctx, b, lab, victim)
			Settle(ctx, b, lab, "web", 6, patience)
		}
	}
	b.ReportMetric(Millis(Median(noticed)), "detect-p50-ms")
	b.ReportMetric(Millis(Median(healed)), "repair-p50-ms")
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
	Settle(ctx, b, lab, "web", 6, 20*time.Second)
	return r
}

func Millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

const (
	SwarmTasks = 30
	SwarmImage = "tiny:1"
	SwarmPoll  = 25 * time.Millisecond // between two requests for the number of running tasks
)

// Median is the middle value, or the lower of the two in the middle.
func Median[T cmp.Ordered](d []T) T {
	d = slices.Sorted(slices.Values(d))
	return d[(len(d)-1)/2]
}
