package docker_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkQueueTakeover kills the coordinator of twelve batch tasks, six of which fit on three Docker hosts, two seconds before the
// first ones exit. It reports the time from that death to the next start.
func BenchmarkQueueTakeover(b *testing.B) {
	for _, runTime := range []time.Duration{10 * time.Second, 4 * time.Second} {
		b.Run(fmt.Sprint("tasks-of-", runTime), func(b *testing.B) { measureTakeover(b, runTime) })
	}
}

func measureTakeover(b *testing.B, runTime time.Duration) {
	ctx := rig.Deadline(b, 3*rig.Patience)
	r := &faultRig{b: b}
	r.boot([]string{"m1", "m2", "m3"}, false)
	rig.HaveImage(b, r.hosts[0].engine, "tiny:1")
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
		rig.TimeUntil(ctx, b, since, func() bool {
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
	r.machines[slices.IndexFunc(r.machines, func(m *rig.Machine) bool { return m.Name == coordinator.Name })].Off()

	b.ReportMetric(firstStart(time.Now()).Seconds(), "s-next-start")
	b.ReportMetric(0, "ns/op")
	r.logState()
}
