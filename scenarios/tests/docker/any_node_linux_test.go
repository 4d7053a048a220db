package docker_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// benchmarkDistantNode measures requests and deploys on five nodes, of which the last is 80 ms away. It sends them to a near node, and
// through the distant one.
func benchmarkDistantNode(b *testing.B, cfg lab.Config) {
	cfg.Network = true
	cfg.Uplinks = true
	cfg.Delays = map[string]time.Duration{"n5": 80 * time.Millisecond}
	ctx, l := rig.StartDocker(b, 5, rig.OnRoomyLAN(cfg))
	rig.LetClientsWork(ctx, b, 5*time.Second) // new nodes place nothing at first

	for i, place := range []string{"near", "far"} {
		node := l.Nodes()[4*i]
		times := map[string][]time.Duration{}
		for number := range 30 {
			name := fmt.Sprint(place, number)
			job := rig.Boxes(b, name, 0)
			began := time.Now()
			_, err := node.Client().Submit(ctx, job, api.WriteOptions{})
			must(b, err)
			times["write"] = append(times["write"], time.Since(began))

			began = time.Now()
			_, err = node.Client().Job(ctx, name)
			must(b, err)
			times["read"] = append(times["read"], time.Since(began))
		}
		for kind, all := range times {
			b.ReportMetric(rig.Millis(rig.Median(all)), place+"-"+kind+"-p50-ms")
			b.ReportMetric(rig.Millis(slices.Max(all)), place+"-"+kind+"-max-ms")
		}

		services := "services:\n"
		for number := range 10 {
			services += fmt.Sprintf("  s%d: {image: %q, command: [sleep], pull_policy: never}\n", number, rig.TinyTag(b))
		}
		file := filepath.Join(l.Dir(), "compose.yaml")
		testkit.Write(b, file, services)
		began := time.Now()
		rig.Typist(ctx, b, l, node)(0, "deploy", "-p", place, "-f", file)
		b.ReportMetric(time.Since(began).Seconds(), place+"-deploy-s")
	}
}
