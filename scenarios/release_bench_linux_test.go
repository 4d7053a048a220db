package scenarios_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/releasetest"
)

// The two sides of a comparison.
const (
	thisBuild = iota
	lastRelease
	bothBuilds
)

// BenchmarkBesideRelease compares what BenchmarkJob, BenchmarkEightClients and BenchmarkIdle30 measure with the last release. The two take
// turns or run side by side, so that a machine whose speed drifts favours neither.
func BenchmarkBesideRelease(b *testing.B) {
	program := releasetest.Latest.Binary(b)
	configs := [bothBuilds]lab.Config{roomy(), roomy()}
	configs[lastRelease].BinaryOf = func(string) string { return program }
	b.Run("Job", func(b *testing.B) { compareCosts(b, "run-p50-ms", latencies(b, configs)) })
	b.Run("EightClients", func(b *testing.B) { compareCosts(b, "ms/job", timesPerJob(b, configs)) })
	b.Run("Idle", func(b *testing.B) { compareCosts(b, "cpu-ms/agent", idleCosts(b, configs)) })
}

// costs has the measurements of each side.
type costs [bothBuilds][]time.Duration

// compareCosts reports the medians and their ratio.
func compareCosts(b *testing.B, unit string, c costs) {
	ours, theirs := millis(median(c[thisBuild])), millis(median(c[lastRelease]))
	b.ReportMetric(ours, unit)
	b.ReportMetric(theirs, "release-"+unit)
	b.ReportMetric(ours/theirs, "ratio")
}

// startBoth starts a cluster of so many nodes for each side, with as many tasks.
func startBoth(b *testing.B, nodes int, configs [bothBuilds]lab.Config) (ctx context.Context, labs [bothBuilds]*lab.Lab) {
	ctx = deadline(b, 5*time.Minute)
	for side, cfg := range configs {
		_, labs[side] = newLab(b, cfg)
		for range nodes { // one at a time, since fifty joins at once time out on two cores
			_, err := labs[side].AddNode(ctx, cfg.Resources)
			must(b, err)
		}
		must(b, labs[side].AwaitReady(ctx))
		awaitActing(ctx, b, labs[side])
	}
	return ctx, labs
}

// latencies measures how long single jobs take until they run.
func latencies(b *testing.B, configs [bothBuilds]lab.Config) (c costs) {
	ctx, labs := startBoth(b, 5, configs)
	for b.Loop() {
		for i := range 200 {
			side := i / 10 % bothBuilds // in blocks, so that what follows a job slows its own side
			_, ran, err := runOne(ctx, labs[side].Nodes()[i%5], fmt.Sprint("one-", len(c[side])))
			must(b, err)
			c[side] = append(c[side], ran)
		}
	}
	return c
}

// timesPerJob measures the inverse of jobs a second, three times for each side.
func timesPerJob(b *testing.B, configs [bothBuilds]lab.Config) (c costs) {
	const clients, each = 8, 50
	for b.Loop() {
		for _, side := range []int{thisBuild, lastRelease, lastRelease, thisBuild, thisBuild, lastRelease} {
			ctx, l := startLab(b, 5, configs[side])
			awaitActing(ctx, b, l)
			began := time.Now()
			must(b, runFromClients(ctx, l, clients, each))
			c[side] = append(c[side], time.Since(began)/(clients*each))
			must(b, l.Close())
		}
	}
	return c
}

// idleCosts measures the processor time of an agent in idleWindow. The clusters have tasks, since agents sample their memory.
func idleCosts(b *testing.B, configs [bothBuilds]lab.Config) (c costs) {
	const nodes = 50
	for side := range configs {
		configs[side].Profile = "lan"
	}
	ctx, labs := startBoth(b, nodes, configs)
	must(b, lab.Throughout(ctx, idleAfter+nodes*scaleQuiet, func() error { return nil }))
	for b.Loop() {
		var before [bothBuilds]time.Duration
		for side, l := range labs {
			before[side] = usage(b, pidsOf(l)).CPU
		}
		must(b, lab.Throughout(ctx, idleWindow, func() error { return nil }))
		for side, l := range labs {
			c[side] = append(c[side], (usage(b, pidsOf(l)).CPU-before[side])/nodes)
		}
	}
	return c
}
