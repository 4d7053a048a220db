package rig

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
)

func LetClientsWork(ctx context.Context, t testing.TB, d time.Duration) {
	must(t, lab.Throughout(ctx, d, func() error { return nil }))
}

// OnRoomyLAN gives the nodes of a lab the timing of a real cluster, and the capacity of [roomy].
func OnRoomyLAN(cfg lab.Config) lab.Config {
	cfg.Profile = "lan"
	cfg.Resources = Roomy().Resources
	return cfg
}

// How idle nodes are measured, and what they may use.
const (
	IdleNodes   = 30
	IdleWindow  = 30 * time.Second
	IdleAfter   = 25 * time.Second // pause between the last connection and the measurement
	MaxResident = 40_000_000       // bytes of memory of a node
)

// Usage adds up the usage of processes.
func Usage(b testing.TB, pids []int) (sum lab.Usage) {
	b.Helper()
	for _, pid := range pids {
		u, err := lab.UsageOf(pid)
		must(b, err)
		sum.CPU += u.CPU
		sum.Resident += u.Resident
	}
	return sum
}

// RunFromClients has so many clients submit so many jobs each, the next one as soon as the last one runs.
func RunFromClients(ctx context.Context, lab *lab.Lab, clients, each int) error {
	nodes := lab.Nodes()
	var group errgroup.Group
	for c := range clients {
		group.Go(func() error {
			for i := range each {
				if _, _, err := RunOne(ctx, nodes[c%len(nodes)], fmt.Sprintf("many-%d-%d", c, i)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}

// AwaitActing runs a few jobs. The nodes of a new cluster place nothing for two seconds, which is not what is to be measured.
func AwaitActing(ctx context.Context, b testing.TB, lab *lab.Lab) {
	b.Helper()
	for i, n := range lab.Nodes() {
		_, _, err := RunOne(ctx, n, fmt.Sprint("first-", i))
		must(b, err)
	}
}

// Roomy configures a lab whose nodes have room for thousands of tasks.
func Roomy() lab.Config {
	return lab.Config{Resources: api.Resources{CPUs: 1000 * api.Core, Memory: 1000 << 30}}
}

// RunOne submits a job of one process, and returns how long it took until it was acknowledged, and until it ran.
func RunOne(ctx context.Context, n *lab.Node, name string) (acked, ran time.Duration, err error) {
	job := Sleeper(name, 1)
	job.Resources.CPUs, job.Resources.Memory = 10, 1<<20
	began := time.Now()
	if _, err := n.Client().Submit(ctx, job, api.WriteOptions{}); err != nil {
		return 0, 0, err
	}
	acked = time.Since(began)
	if _, reached, err := n.Client().WaitJob(ctx, name, api.GoalRunning); err != nil || !reached {
		return 0, 0, fmt.Errorf("wait until %s runs: reached %t, %v", name, reached, err)
	}
	return acked, time.Since(began), nil
}

// NATRounds is how often a benchmark of NAT does what it measures, in each loop.
const NATRounds = 5

// OnBothBuilds runs a benchmark with this build, and with the last release.
func OnBothBuilds(b *testing.B, cfg lab.Config, measure func(*testing.B, lab.Config)) {
	b.Run("this", func(b *testing.B) { measure(b, cfg) })

	b.Run("release", func(b *testing.B) {
		program := releasetest.Latest.Binary(b)
		cfg.BinaryOf = func(string) string { return program }
		measure(b, cfg)
	})
}

// SubmitMany submits the jobs that job returns for the numbers from one to another, through all nodes.
func SubmitMany(ctx context.Context, b *testing.B, l *lab.Lab, from, to int, job func(int) api.Job) {
	RequestMany(b, l, from, to, func(node api.Service, i int) error {
		_, err := node.Submit(ctx, job(i), api.WriteOptions{})
		return err
	})
}

// RequestMany makes a request for each number from one to another, concurrently through all nodes.
func RequestMany(b *testing.B, l *lab.Lab, from, to int, request func(api.Service, int) error) {
	var clients errgroup.Group
	clients.SetLimit(16)
	nodes := l.Alive()
	for i := from; i < to; i++ {
		clients.Go(func() error { return request(nodes[i%len(nodes)].Service(), i) })
	}
	must(b, clients.Wait())
}

// StartWithTasks starts a cluster of so many nodes, with as many tasks.
func StartWithTasks(ctx context.Context, b *testing.B, nodes int, cfg lab.Config) *lab.Lab {
	_, l := NewLab(b, cfg)
	for range nodes { // one at a time, since fifty joins at once time out on two cores
		_, err := l.AddNode(ctx, cfg.Resources)
		must(b, err)
	}
	must(b, l.AwaitReady(ctx))
	AwaitActing(ctx, b, l)
	return l
}

// EchoJob returns a batch job whose tasks print the job's name and their index.
func EchoJob(name string, tasks int) api.Job {
	job := Sleeper(name, tasks)
	job.Type = api.BatchJob
	job.Command = []string{"/bin/sh", "-c", "echo $ORCH_JOB.$ORCH_INDEX"}
	job.Resources.CPUs, job.Resources.Memory = 10, 1<<20
	return job
}

// CompleteOn submits a batch job to a node, and waits until it is complete. The call can be repeated at another node.
func CompleteOn(ctx context.Context, n *lab.Node, job api.Job) error {
	if _, err := n.Client().Put(ctx, job, api.WriteOptions{}); err != nil {
		return err
	}
	if _, reached, err := n.Client().WaitJob(ctx, job.Name, api.GoalComplete); err != nil || !reached {
		return fmt.Errorf("wait until %s is complete: reached %t, %v", job.Name, reached, err)
	}
	return nil
}

// CompleteFromClients has eight clients run so many jobs of one task, each the next one as soon as the last one is complete.
func CompleteFromClients(jobs int, complete func(i int, job api.Job) error) error {
	var group errgroup.Group
	group.SetLimit(8)
	for i := range jobs {
		group.Go(func() error { return complete(i, EchoJob(fmt.Sprint("part-", i), 1)) })
	}
	return group.Wait()
}

// How large clusters are measured.
const (
	ScaleJobs   = 100                    // of three processes each
	ScaleQuiet  = 500 * time.Millisecond // for each node, until gossip about the last joins has died down
	ScaleWindow = 20 * time.Second       // how long the idle cluster is measured, and the cluster after the last job
)

// Report is b.ReportMetric, and also logs the figure: a run takes minutes, and if a later check fails, no metric is shown.
func Report(b *testing.B, figure float64, unit string) {
	b.Helper()
	b.ReportMetric(figure, unit)
	b.Logf("%.3g %s", figure, unit)
}

// NoSpareOrder is an update order that turns spares off. A task then waits until its node is
// declared failed, as a single worker does, and the service can still have a task on each node.
const NoSpareOrder = api.StopFirst

// BesideRelease runs a benchmark with this build, and with the last release.
func BesideRelease(b *testing.B, name string, run func(*testing.B, lab.Config)) {
	b.Run(name+"/this", func(b *testing.B) { run(b, lab.Config{}) })
	b.Run(name+"/release", func(b *testing.B) {
		program := releasetest.Latest.Binary(b)
		run(b, lab.Config{BinaryOf: func(string) string { return program }})
	})
}

// TimeUntil returns how long after began ok is true.
func TimeUntil(ctx context.Context, b *testing.B, began time.Time, ok func() bool) time.Duration {
	b.Helper()
	for !ok() {
		must(b, lab.Pause(ctx, SwarmPoll))
	}
	return time.Since(began).Round(time.Millisecond)
}

func ReportRepairs(b *testing.B, took []time.Duration) {
	b.Log(took)
	b.ReportMetric(Median(took).Seconds(), "median-s")
	b.ReportMetric(slices.Max(took).Seconds(), "worst-s")
}

func OldJobName(i int) string { return fmt.Sprint("old-", i) }

// AwaitOld waits until all old jobs have reached the goal.
func AwaitOld(ctx context.Context, b *testing.B, l *lab.Lab, jobs int, goal api.Goal) {
	RequestMany(b, l, 0, jobs, func(node api.Service, i int) error {
		job, reached, err := node.WaitJob(ctx, OldJobName(i), goal)
		if err == nil && !reached {
			return fmt.Errorf("%s: got %+v, want it %s", OldJobName(i), job.Status, goal)
		}
		return err
	})
}
