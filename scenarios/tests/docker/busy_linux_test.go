package docker_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkDockerTwoHundred is BenchmarkThousand for two hundred containers on one engine,
// which a plain client creates and starts eight at once.
func BenchmarkDockerTwoHundred(b *testing.B) {
	const count = 200
	var all rig.BusyRuns
	for b.Loop() {
		_, lab := rig.StartDocker(b, 5, lab.Config{Resources: api.Resources{CPUs: 1000 * api.Core, Memory: 1000 << 30}})
		ctx := rig.Deadline(b, 10*time.Minute)
		release := rig.OccupyCores(b)
		run := rig.PlaceBusily(ctx, b, lab, rig.Boxes(b, "hundreds", count))
		release()
		list, err := lab.Containers(ctx)
		must(b, err)
		pattern := inspect(ctx, b, lab.Engine(), list[0].ID)
		_, err = lab.Nodes()[0].Service().Remove(ctx, "hundreds", api.WriteOptions{})
		must(b, err)
		noneLeft(ctx, b, lab)
		release = rig.OccupyCores(b)
		all.Add(b, run, plainly(rig.Deadline(b, 10*time.Minute), b, lab, pattern, count, 8))
		release()
		must(b, lab.Close())
	}
	all.Report(b)
}
