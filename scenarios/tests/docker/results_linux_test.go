package docker_test

import (
	"context"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// timesPerBatchTask measures the inverse of completed batch tasks a second, three times for each side.
func timesPerBatchTask(b *testing.B, configs [bothBuilds]lab.Config, run func(context.Context, []*lab.Node, int) error) (c costs) {
	const tasks = 500
	for b.Loop() {
		for _, side := range []int{thisBuild, lastRelease, lastRelease, thisBuild, thisBuild, lastRelease} {
			ctx, l := rig.StartLab(b, 5, configs[side])
			rig.AwaitActing(ctx, b, l)
			began := time.Now()
			must(b, run(ctx, l.Nodes(), tasks))
			c[side] = append(c[side], time.Since(began)/tasks)
			must(b, l.Close())
		}
	}
	return c
}

func completeAsOneJob(ctx context.Context, nodes []*lab.Node, tasks int) error {
	return rig.CompleteOn(ctx, nodes[0], rig.EchoJob("parts", tasks))
}

func completeAsManyJobs(ctx context.Context, nodes []*lab.Node, tasks int) error {
	return rig.CompleteFromClients(tasks, func(i int, job api.Job) error { return rig.CompleteOn(ctx, nodes[i%len(nodes)], job) })
}
