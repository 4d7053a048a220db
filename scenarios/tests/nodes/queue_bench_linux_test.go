package nodes_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkBacklog measures three nodes of four CPUs while 2,000 batch jobs of two projects wait: how the starts are shared, how many
// auctions they take, and how long the repair of a service takes, also relative to the empty cluster.
func BenchmarkBacklog(b *testing.B) {
	rig.OnBothBuilds(b, lab.Config{}, func(b *testing.B, cfg lab.Config) {
		for b.Loop() {
			measureBacklog(b, cfg)
		}
	})
}

func measureBacklog(b *testing.B, cfg lab.Config) {
	const jobs = 2000
	_, l := rig.StartLab(b, 3, cfg)
	ctx := rig.Deadline(b, 15*time.Minute)
	shop := rig.Sleeper("shop", 1)
	shop.Priority = 1000
	shop.Resources.CPUs = api.Core
	rig.Place(ctx, b, l, l.Nodes()[0], shop, 20*time.Second)
	empty, victim := repairOfShop(ctx, b, l)
	rig.BringBack(ctx, b, l, victim)

	rig.SubmitMany(ctx, b, l, 0, jobs, func(i int) api.Job {
		project := []string{"alice", "bob"}[i*2/jobs]
		j := rig.Sleeper(fmt.Sprintf("%s-%d", project, i), 1)
		j.Type = api.BatchJob
		j.Command = []string{"sleep", "2"}
		j.Labels = map[string]string{api.LabelProject: project}
		j.Resources.CPUs = api.Core
		return j
	})

	before := backlogCounts(ctx, b, l)
	time.Sleep(30 * time.Second)
	after := backlogCounts(ctx, b, l)
	alice, bob := after["alice"]-before["alice"], after["bob"]-before["bob"]
	b.ReportMetric(alice+bob, "starts")
	b.ReportMetric(100*alice/(alice+bob), "alice-%")
	b.ReportMetric((after["auctions"]-before["auctions"])/(alice+bob), "auctions/start")

	loaded, _ := repairOfShop(ctx, b, l)
	b.ReportMetric(rig.Millis(loaded), "repair-ms")
	b.ReportMetric(rig.Millis(empty), "empty-repair-ms")
	must(b, l.Close())
}

// repairOfShop kills the node of the service shop, and returns how long it took until that ran again, or a minute at most.
func repairOfShop(ctx context.Context, b *testing.B, l *lab.Lab) (time.Duration, *lab.Node) {
	victim := rig.Fullest(ctx, b, l, "shop")
	within, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	repair, err := l.Heal(within, victim, "shop", 1)
	if within.Err() != nil {
		return time.Minute, victim
	}
	must(b, err)
	return repair.Healed, victim
}

// backlogCounts returns how many jobs of each project have started, and under "auctions" how many auctions all nodes have held.
func backlogCounts(ctx context.Context, b *testing.B, l *lab.Lab) map[string]float64 {
	counts := map[string]float64{}
	jobs, err := l.Nodes()[0].Service().Jobs(ctx)
	must(b, err)
	for _, j := range jobs {
		if j.Status.State != api.JobPending {
			counts[j.Project()]++
		}
	}

	for _, n := range l.Nodes() {
		metrics, err := n.Raw(ctx, "/metrics")
		must(b, err)
		for line := range strings.Lines(string(metrics)) {
			if value, ok := strings.CutPrefix(line, "orch_auction_duration_seconds_count "); ok {
				held, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
				must(b, err)
				counts["auctions"] += held
			}
		}
	}
	return counts
}
