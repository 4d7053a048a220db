package scenarios_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// echoJob returns a batch job whose tasks print the job's name and their index.
func echoJob(name string, tasks int) api.Job {
	job := sleeper(name, tasks)
	job.Type = api.BatchJob
	job.Command = []string{"/bin/sh", "-c", "echo $ORCH_JOB.$ORCH_INDEX"}
	job.Resources.CPUs, job.Resources.Memory = 10, 1<<20
	return job
}

// completeOn submits a batch job to a node, and waits until it is complete. The call can be repeated at another node.
func completeOn(ctx context.Context, n *lab.Node, job api.Job) error {
	if _, err := n.Client().Put(ctx, job, api.WriteOptions{}); err != nil {
		return err
	}
	if _, reached, err := n.Client().WaitJob(ctx, job.Name, api.GoalComplete); err != nil || !reached {
		return fmt.Errorf("wait until %s is complete: reached %t, %v", job.Name, reached, err)
	}
	return nil
}

// completeFromClients has eight clients run so many jobs of one task, each the next one as soon as the last one is complete.
func completeFromClients(jobs int, complete func(i int, job api.Job) error) error {
	var group errgroup.Group
	group.SetLimit(8)
	for i := range jobs {
		group.Go(func() error { return complete(i, echoJob(fmt.Sprint("part-", i), 1)) })
	}
	return group.Wait()
}

// BenchmarkResults submits 1,000 batch jobs to random nodes of five, while hosts crash and return. Five seconds after all are complete,
// two hosts crash for good. It fails unless every exit code and every output can still be read, exactly once.
func BenchmarkResults(b *testing.B) {
	const jobs = 1000
	ctx := deadline(b, 10*time.Minute)
	l := startWithTasks(ctx, b, 5, onRoomyLAN(lab.Config{}))
	nodes := l.Nodes()

	submitted := make(chan error, 1)
	go func() {
		submitted <- completeFromClients(jobs, func(_ int, job api.Job) error {
			return lab.Eventually(ctx, job.Name+" is complete", func() error { return completeOn(ctx, nodes[rand.IntN(len(nodes))], job) })
		})
	}()

	crashes := 0
	for ; len(submitted) == 0; crashes++ {
		victim := nodes[rand.IntN(len(nodes))]
		must(b, l.KillHost(ctx, victim))
		letClientsWork(ctx, b, time.Second)
		bringBack(ctx, b, l, victim)
		letClientsWork(ctx, b, time.Second)
	}
	must(b, <-submitted)

	letClientsWork(ctx, b, 5*time.Second)
	must(b, l.KillHosts(ctx, func() {}, nodes[3:]...))

	for i := range jobs {
		id := fmt.Sprintf("part-%d.0", i)
		client := nodes[i%3].Client()
		task, err := client.Task(ctx, id)
		must(b, err)

		var lines []string
		err = client.Logs(ctx, []string{task.Job}, api.LogOptions{Tail: -1}, func(line api.LogLine) error {
			lines = append(lines, line.Line)
			return nil
		})
		if task.ExitCode == nil || *task.ExitCode != 0 || !slices.Equal(lines, []string{id}) || err != nil {
			b.Errorf("%s is %s with the output %q, %v; want exit code 0 and its name", id, task.State, lines, err)
		}
	}
	b.ReportMetric(float64(crashes), "crashes")
}

// timesPerBatchTask measures the inverse of completed batch tasks a second, three times for each side.
func timesPerBatchTask(b *testing.B, configs [bothBuilds]lab.Config, run func(context.Context, []*lab.Node, int) error) (c costs) {
	const tasks = 500
	for b.Loop() {
		for _, side := range []int{thisBuild, lastRelease, lastRelease, thisBuild, thisBuild, lastRelease} {
			ctx, l := startLab(b, 5, configs[side])
			awaitActing(ctx, b, l)
			began := time.Now()
			must(b, run(ctx, l.Nodes(), tasks))
			c[side] = append(c[side], time.Since(began)/tasks)
			must(b, l.Close())
		}
	}
	return c
}

func completeAsOneJob(ctx context.Context, nodes []*lab.Node, tasks int) error {
	return completeOn(ctx, nodes[0], echoJob("parts", tasks))
}

func completeAsManyJobs(ctx context.Context, nodes []*lab.Node, tasks int) error {
	return completeFromClients(tasks, func(i int, job api.Job) error { return completeOn(ctx, nodes[i%len(nodes)], job) })
}

// BenchmarkLogMemory reads 10 MB and 100 MB of logs of five tasks on five nodes. It reports the time for each, and the peak of the memory
// that the agents use together meanwhile.
func BenchmarkLogMemory(b *testing.B) {
	const tasks, lineSize = 5, 100
	for _, megabytes := range []int{10, 100} {
		b.Run(fmt.Sprint(megabytes, "MB"), func(b *testing.B) {
			ctx, l := startLab(b, 5, roomy())
			want := megabytes * 1e6 / lineSize
			job := echoJob("long", tasks)
			job.Command = []string{"seq", "-f", fmt.Sprintf("%%0%dg", lineSize-1), fmt.Sprint(want / tasks)}
			must(b, completeOn(ctx, l.Nodes()[0], job))

			var peak int64
			for b.Loop() {
				got := 0
				must(b, l.Nodes()[0].Client().Logs(ctx, []string{job.Name}, api.LogOptions{Tail: -1}, func(api.LogLine) error {
					got++
					if got%5000 == 0 {
						peak = max(peak, usage(b, pidsOf(l)).Resident)
					}
					return nil
				}))
				if got != want {
					b.Errorf("got %d lines, want %d", got, want)
				}
			}
			b.ReportMetric(float64(peak)/(1<<20), "agents-MiB")
		})
	}
}
