package docker_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkDockerHeal is BenchmarkHeal with containers.
func BenchmarkDockerHeal(b *testing.B) {
	ctx, lab := rig.StartDocker(b, 5, lab.Config{})
	rig.Submit(ctx, b, lab.Nodes()[0], ownNetwork(rig.Boxes(b, "web", 6)))
	rig.MeasureRepairs(ctx, b, lab, rig.EngineTime)
}

// BenchmarkDockerForty submits a job of forty containers to a node. It reports the time per
// container from the request until the node says that all run (ms/container), and the ratio of the
// whole time to that of a plain client that creates and starts the same containers (ratio). Both
// have nine tries in turn, the client with different parallelism, and the best try counts.
func BenchmarkDockerForty(b *testing.B) {
	const count = 40
	_, lab := rig.StartDocker(b, 1, lab.Config{})
	ctx := rig.Deadline(b, 10*time.Minute)
	job := ownNetwork(rig.Boxes(b, "forty", count))
	job.Resources = api.Resources{CPUs: 10, Memory: 16 << 20}
	for b.Loop() {
		orch, plain := time.Hour, time.Hour
		for _, width := range slices.Repeat([]int{2, 4, 8}, 3) {
			took, pattern := throughOrch(ctx, b, lab, job)
			orch = min(orch, took)
			alone := plainly(ctx, b, lab, pattern, count, width)
			plain = min(plain, alone)
			b.Logf("through orch %s; plainly, %d at once, %s", took.Round(time.Millisecond), width, alone.Round(time.Millisecond))
		}
		b.ReportMetric(orch.Seconds()/plain.Seconds(), "ratio")
		b.ReportMetric(rig.Millis(orch)/count, "ms/container")
	}
}

// throughOrch submits the job and waits until it runs. It returns how long that took, and one of
// the containers. Then it removes the job.
func throughOrch(ctx context.Context, b *testing.B, lab *lab.Lab, job api.Job) (time.Duration, container.InspectResponse) {
	b.Helper()
	n := lab.Nodes()[0]
	began := time.Now()
	rig.Submit(ctx, b, n, job)
	if _, reached, err := n.Service().WaitJob(ctx, job.Name, api.GoalRunning); err != nil || !reached {
		b.Fatalf("wait until %s runs: reached %t, %v", job.Name, reached, err)
	}
	took := time.Since(began)
	list, err := lab.Containers(ctx)
	must(b, err)
	if len(list) != job.Replicas {
		b.Fatalf("there are %d containers, want %d", len(list), job.Replicas)
	}
	pattern := inspect(ctx, b, lab.Engine(), list[0].ID)
	rig.Remove(ctx, b, n, job.Name)
	noneLeft(ctx, b, lab)
	return took, pattern
}

// plainly creates and starts containers like pattern without orch, width at a time, and returns
// how long that took. Then it removes them.
func plainly(ctx context.Context, b testing.TB, lab *lab.Lab, pattern container.InspectResponse, count, width int) time.Duration {
	b.Helper()
	labels := map[string]string{}
	for name, value := range pattern.Config.Labels {
		labels["plain-"+name] = value
	}
	config := *pattern.Config
	config.Labels = labels
	ids := make([]string, count)
	var group errgroup.Group
	group.SetLimit(width)
	began := time.Now()
	for i := range count {
		group.Go(func() error {
			made, err := lab.Engine().ContainerCreate(ctx, &config, pattern.HostConfig, nil, nil, "")
			if err != nil {
				return err
			}
			ids[i] = made.ID
			return lab.Engine().ContainerStart(ctx, made.ID, container.StartOptions{})
		})
	}
	err := group.Wait()
	took := time.Since(began)
	for _, id := range ids {
		if id != "" {
			group.Go(func() error {
				return lab.Engine().ContainerRemove(context.WithoutCancel(ctx), id, container.RemoveOptions{Force: true})
			})
		}
	}
	must(b, errors.Join(err, group.Wait()))
	return took
}
