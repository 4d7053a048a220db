package scenarios_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/releasetest"
)

// onBothBuilds runs a benchmark with this build, and with the last release.
func onBothBuilds(b *testing.B, cfg lab.Config, measure func(*testing.B, lab.Config)) {
	b.Run("this", func(b *testing.B) { measure(b, cfg) })

	program := releasetest.Latest.Binary(b)
	cfg.BinaryOf = func(string) string { return program }
	b.Run("release", func(b *testing.B) { measure(b, cfg) })
}

// submitMany submits the jobs that job returns for the numbers from one to another, through all nodes.
func submitMany(ctx context.Context, b *testing.B, l *lab.Lab, from, to int, job func(int) api.Job) {
	var clients errgroup.Group
	clients.SetLimit(16)
	nodes := l.Alive()
	for i := from; i < to; i++ {
		clients.Go(func() error {
			_, err := nodes[i%len(nodes)].Service().Submit(ctx, job(i), api.WriteOptions{})
			return err
		})
	}
	must(b, clients.Wait())
}

// BenchmarkBacklog measures three nodes of four CPUs while 2,000 batch jobs of two projects wait: how the starts are shared, how many
// auctions they take, and how long the repair of a service takes, also relative to the empty cluster.
func BenchmarkBacklog(b *testing.B) {
	onBothBuilds(b, lab.Config{}, func(b *testing.B, cfg lab.Config) {
		for b.Loop() {
			measureBacklog(b, cfg)
		}
	})
}

func measureBacklog(b *testing.B, cfg lab.Config) {
	const jobs = 2000
	_, l := startLab(b, 3, cfg)
	ctx := deadline(b, 15*time.Minute)
	shop := sleeper("shop", 1)
	shop.Priority = 1000
	shop.Resources.CPUs = api.Core
	place(ctx, b, l, l.Nodes()[0], shop, 20*time.Second)
	empty, victim := repairOfShop(ctx, b, l)
	bringBack(ctx, b, l, victim)

	submitMany(ctx, b, l, 0, jobs, func(i int) api.Job {
		project := []string{"alice", "bob"}[i*2/jobs]
		j := sleeper(fmt.Sprintf("%s-%d", project, i), 1)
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
	b.ReportMetric(millis(loaded), "repair-ms")
	b.ReportMetric(millis(empty), "empty-repair-ms")
	must(b, l.Close())
}

// repairOfShop kills the node of the service shop, and returns how long it took until that ran again, or a minute at most.
func repairOfShop(ctx context.Context, b *testing.B, l *lab.Lab) (time.Duration, *lab.Node) {
	victim := fullest(ctx, b, l, "shop")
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

// BenchmarkLargeTable measures how long a new job takes until it runs on five nodes, with 500 and with 5,000 other jobs in the table.
// These are batch jobs that have finished, since the machine could not run as many tasks.
func BenchmarkLargeTable(b *testing.B) {
	onBothBuilds(b, roomy(), func(b *testing.B, cfg lab.Config) {
		for b.Loop() {
			_, l := startLab(b, 5, cfg)
			ctx := deadline(b, 15*time.Minute)
			awaitActing(ctx, b, l)
			small := latencyBeside(ctx, b, l, 0, 500)
			large := latencyBeside(ctx, b, l, 500, 5000)

			b.ReportMetric(millis(small), "500-p50-ms")
			b.ReportMetric(millis(large), "5000-p50-ms")
			b.ReportMetric(millis(large)/millis(small), "ratio")
			must(b, l.Close())
		}
	})
}

// latencyBeside grows the table from one number of jobs to another, and returns the median time until a new job runs.
func latencyBeside(ctx context.Context, b *testing.B, l *lab.Lab, from, to int) time.Duration {
	submitMany(ctx, b, l, from, to, func(i int) api.Job {
		j := sleeper(fmt.Sprint("done-", i), 1)
		j.Type = api.BatchJob
		j.Command = []string{"true"}
		return j
	})
	for i := from; i < to; i++ {
		job, reached, err := l.Nodes()[0].Service().WaitJob(ctx, fmt.Sprint("done-", i), api.GoalComplete)
		must(b, err)
		if !reached {
			b.Fatalf("%s: got %+v, want it complete", job.Name, job.Status)
		}
	}
	time.Sleep(5 * time.Second) // until the nodes have compared their tables

	var times []time.Duration
	for i := range 30 {
		_, ran, err := runOne(ctx, l.Nodes()[i%5], fmt.Sprintf("new-%d-%d", to, i))
		must(b, err)
		times = append(times, ran)
		time.Sleep(200 * time.Millisecond)
	}
	return median(times)
}
