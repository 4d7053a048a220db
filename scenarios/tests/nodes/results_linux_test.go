package nodes_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkResults submits 1,000 batch jobs to random nodes of five, while hosts crash and return. Five seconds after all are complete,
// two hosts crash for good. It fails unless every exit code and every output can still be read, exactly once.
func BenchmarkResults(b *testing.B) {
	const jobs = 1000
	ctx := rig.Deadline(b, 10*time.Minute)
	l := rig.StartWithTasks(ctx, b, 5, rig.OnRoomyLAN(lab.Config{}))
	nodes := l.Nodes()

	submitted := make(chan error, 1)
	go func() {
		submitted <- rig.CompleteFromClients(jobs, func(_ int, job api.Job) error {
			return lab.Eventually(ctx, job.Name+" is complete", func() error { return rig.CompleteOn(ctx, nodes[rand.IntN(len(nodes))], job) })
		})
	}()

	crashes := 0
	for ; len(submitted) == 0; crashes++ {
		victim := nodes[rand.IntN(len(nodes))]
		must(b, l.KillHost(ctx, victim))
		rig.LetClientsWork(ctx, b, time.Second)
		rig.BringBack(ctx, b, l, victim)
		rig.LetClientsWork(ctx, b, time.Second)
	}
	must(b, <-submitted)

	rig.LetClientsWork(ctx, b, 5*time.Second)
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

// BenchmarkLogMemory reads 10 MB and 100 MB of logs of five tasks on five nodes. It reports the time for each, and the peak of the memory
// that the agents use together meanwhile.
func BenchmarkLogMemory(b *testing.B) {
	const tasks, lineSize = 5, 100
	for _, megabytes := range []int{10, 100} {
		b.Run(fmt.Sprint(megabytes, "MB"), func(b *testing.B) {
			ctx, l := rig.StartLab(b, 5, rig.Roomy())
			want := megabytes * 1e6 / lineSize
			job := rig.EchoJob("long", tasks)
			job.Command = []string{"seq", "-f", fmt.Sprintf("%%0%dg", lineSize-1), fmt.Sprint(want / tasks)}
			must(b, rig.CompleteOn(ctx, l.Nodes()[0], job))

			var peak int64
			for b.Loop() {
				got := 0
				must(b, l.Nodes()[0].Client().Logs(ctx, []string{job.Name}, api.LogOptions{Tail: -1}, func(api.LogLine) error {
					got++
					if got%5000 == 0 {
						peak = max(peak, rig.Usage(b, rig.PIDsOf(l)).Resident)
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
