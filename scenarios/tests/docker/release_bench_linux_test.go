package docker_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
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
	configs := [bothBuilds]lab.Config{rig.Roomy(), rig.Roomy()}
	configs[lastRelease].BinaryOf = func(string) string { return program }
	b.Run("Job", func(b *testing.B) { compareCosts(b, "run-p50-ms", latencies(b, configs)) })
	b.Run("EightClients", func(b *testing.B) { compareCosts(b, "ms/job", timesPerJob(b, configs)) })
	b.Run("BatchJob", func(b *testing.B) { compareCosts(b, "ms/task", timesPerBatchTask(b, configs, completeAsOneJob)) })
	b.Run("BatchJobs", func(b *testing.B) { compareCosts(b, "ms/task", timesPerBatchTask(b, configs, completeAsManyJobs)) })
	b.Run("Idle", func(b *testing.B) { compareCosts(b, "cpu-ms/agent", idleCosts(b, program)) })
	rig.BesideRelease(b, "DistantNode", benchmarkDistantNode)
}

// costs has the measurements of each side.
type costs [bothBuilds][]time.Duration

// compareCosts reports the medians and their ratio.
func compareCosts(b *testing.B, unit string, c costs) {
	ours, theirs := rig.Millis(rig.Median(c[thisBuild])), rig.Millis(rig.Median(c[lastRelease]))
	b.ReportMetric(ours, unit)
	b.ReportMetric(theirs, "release-"+unit)
	b.ReportMetric(ours/theirs, "ratio")
}

// latencies measures how long single jobs take until they run.
func latencies(b *testing.B, configs [bothBuilds]lab.Config) (c costs) {
	ctx := rig.Deadline(b, 5*time.Minute)
	var labs [bothBuilds]*lab.Lab
	for side, cfg := range configs {
		labs[side] = rig.StartWithTasks(ctx, b, 5, cfg)
	}

	for b.Loop() {
		for i := range 200 {
			side := i / 10 % bothBuilds // in blocks, so that what follows a job slows its own side
			_, ran, err := rig.RunOne(ctx, labs[side].Nodes()[i%5], fmt.Sprint("one-", len(c[side])))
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
			ctx, l := rig.StartLab(b, 5, configs[side])
			rig.AwaitActing(ctx, b, l)
			began := time.Now()
			must(b, rig.RunFromClients(ctx, l, clients, each))
			c[side] = append(c[side], time.Since(began)/(clients*each))
			must(b, l.Close())
		}
	}
	return c
}

// idleCosts measures the processor time of an agent in two minutes; shorter windows differ widely. Every other node of one cluster runs
// the release, so both sides have the same age and traffic. The cluster has tasks, since agents sample their memory.
func idleCosts(b *testing.B, release string) (c costs) {
	const nodes, window = 50, 2 * time.Minute
	programs := map[string]string{}
	for i := lastRelease; i < nodes; i += bothBuilds {
		programs[fmt.Sprint("n", i+1)] = release
	}

	cfg := rig.Roomy()
	cfg.Profile = "lan"
	cfg.BinaryOf = func(node string) string { return programs[node] }
	ctx := rig.Deadline(b, 10*time.Minute)
	l := rig.StartWithTasks(ctx, b, nodes, cfg)
	must(b, lab.Throughout(ctx, rig.IdleAfter+nodes*rig.ScaleQuiet, func() error { return nil }))

	var pids [bothBuilds][]int
	for i, n := range l.Nodes() {
		pids[i%bothBuilds] = append(pids[i%bothBuilds], n.PID())
	}

	for b.Loop() {
		var before [bothBuilds]time.Duration
		for side := range pids {
			before[side] = rig.Usage(b, pids[side]).CPU
		}
		must(b, lab.Throughout(ctx, window, func() error { return nil }))
		for side := range pids {
			c[side] = append(c[side], (rig.Usage(b, pids[side]).CPU-before[side])/(nodes/bothBuilds))
		}
	}
	return c
}
