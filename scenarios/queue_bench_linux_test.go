package scenarios_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
)

// onBothBuilds runs a benchmark with this build, and with the last release.
func onBothBuilds(b *testing.B, cfg lab.Config, measure func(*testing.B, lab.Config)) {
	b.Run("this", func(b *testing.B) { measure(b, cfg) })

	b.Run("release", func(b *testing.B) {
		program := releasetest.Latest.Binary(b)
		cfg.BinaryOf = func(string) string { return program }
		measure(b, cfg)
	})
}

// submitMany submits the jobs that job returns for the numbers from one to another, through all nodes.
func submitMany(ctx context.Context, b *testing.B, l *lab.Lab, from, to int, job func(int) api.Job) {
	requestMany(b, l, from, to, func(node api.Service, i int) error {
		_, err := node.Submit(ctx, job(i), api.WriteOptions{})
		return err
	})
}

// requestMany makes a request for each number from one to another, concurrently through all nodes.
func requestMany(b *testing.B, l *lab.Lab, from, to int, request func(api.Service, int) error) {
	var clients errgroup.Group
	clients.SetLimit(16)
	nodes := l.Alive()
	for i := from; i < to; i++ {
		clients.Go(func() error { return request(nodes[i%len(nodes)].Service(), i) })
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

// BenchmarkQueueTakeover kills the coordinator of twelve batch tasks, six of which fit on three Docker hosts, two seconds before the
// first ones exit. It reports the time from that death to the next start.
func BenchmarkQueueTakeover(b *testing.B) {
	for _, runTime := range []time.Duration{10 * time.Second, 4 * time.Second} {
		b.Run(fmt.Sprint("tasks-of-", runTime), func(b *testing.B) { measureTakeover(b, runTime) })
	}
}

func measureTakeover(b *testing.B, runTime time.Duration) {
	ctx := deadline(b, 3*patience)
	r := &faultRig{b: b}
	r.boot([]string{"m1", "m2", "m3"}, false)
	haveImage(b, r.hosts[0].engine, "tiny:1")
	r.copyImage("tiny:1")
	r.pause(10 * time.Second) // a new agent leaves its jobs to the others
	client := r.orch.client

	// The coordinator follows from the job's name, and must not be m1, which serves the API. Empty services probe the names.
	job := api.NewJob()
	job.Image, job.Pull = "tiny:1", "never"
	job.Command = []string{"wait", runTime.String()}
	job.Replicas = 0
	coordinator, err := client.Node(ctx, "m1")
	must(b, err)
	job.Resources.CPUs = coordinator.Capacity.CPUs / 2
	for i := 0; coordinator.Name == "m1"; i++ {
		job.Name = fmt.Sprint("work", i)
		written, err := client.Submit(ctx, job, api.WriteOptions{})
		must(b, err)
		coordinator, err = client.Node(ctx, string(written.Job.Coordinator))
		must(b, err)
		_, err = client.Remove(ctx, job.Name, api.WriteOptions{})
		must(b, err)
	}

	// firstStart waits until a task that was placed after that time has started, and returns how much later it did.
	firstStart := func(since time.Time) time.Duration {
		var starts []time.Duration
		timeUntil(ctx, b, since, func() bool {
			tasks, err := client.Tasks(ctx, api.TaskFilter{Job: job.Name})
			must(b, err)
			for _, task := range tasks {
				if task.StartedAt != nil && task.CreatedAt.After(since) {
					starts = append(starts, task.StartedAt.Sub(since))
				}
			}
			return len(starts) > 0
		})
		return slices.Min(starts)
	}

	submitted := time.Now()
	job.Type, job.Replicas = api.BatchJob, 12
	_, err = client.Submit(ctx, job, api.WriteOptions{})
	must(b, err)
	firstExit := submitted.Add(firstStart(submitted) + runTime)
	r.pause(time.Until(firstExit) - 2*time.Second)
	r.machines[slices.IndexFunc(r.machines, func(m *machine) bool { return m.name == coordinator.Name })].off()

	b.ReportMetric(firstStart(time.Now()).Seconds(), "s-next-start")
	b.ReportMetric(0, "ns/op")
	r.logState()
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
