package rig

import (
	"context"
	"os/exec"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// A busyRun has the time until a job ran, and the processor time that the agents used for it.
type busyRun struct{ took, used time.Duration }

// PlaceBusily submits the job to the first node and waits until all tasks run.
func PlaceBusily(ctx context.Context, b testing.TB, lab *lab.Lab, job api.Job) busyRun {
	b.Helper()
	job.Resources.CPUs, job.Resources.Memory = 10, 1<<20
	of := watchLoad(ctx, b, lab, job.Name)
	before, began := Usage(b, PIDsOf(lab)), time.Now()
	Submit(ctx, b, lab.Nodes()[0], job)
	if _, reached, err := lab.Nodes()[0].Service().WaitJob(ctx, job.Name, api.GoalRunning); err != nil || !reached {
		b.Errorf("wait until %s runs: reached %t, %v", job.Name, reached, err)
	}
	run := busyRun{time.Since(began), Usage(b, PIDsOf(lab)).CPU - before.CPU}
	Settle(ctx, b, lab, job.Name, job.Replicas, 2*time.Minute)
	of.check(b, job.Replicas)
	return run
}

// BusyRuns are the figures of several runs.
type BusyRuns struct{ seconds, ratio, used, share []float64 }

func (all *BusyRuns) Add(b *testing.B, run busyRun, plain time.Duration) {
	b.Logf("orch %s, plainly %s, the agents used %s", run.took.Round(time.Millisecond), plain.Round(time.Millisecond), run.used)
	all.seconds = append(all.seconds, run.took.Seconds())
	all.ratio = append(all.ratio, run.took.Seconds()/plain.Seconds())
	all.used = append(all.used, run.used.Seconds())
	all.share = append(all.share, 100*run.used.Seconds()/run.took.Seconds()/float64(runtime.NumCPU()))
}

func (all *BusyRuns) Report(b *testing.B) {
	b.ReportMetric(Median(all.seconds), "run-s")
	b.ReportMetric(Median(all.ratio), "ratio")
	b.ReportMetric(Median(all.used), "agents-cpu-s")
	b.ReportMetric(Median(all.share), "agents-%cpu")
}

func PIDsOf(lab *lab.Lab) (pids []int) {
	for _, n := range lab.Alive() {
		pids = append(pids, n.PID())
	}
	return pids
}

// OccupyCores keeps every core busy until release is called or the test ends.
func OccupyCores(t testing.TB) (release func()) {
	t.Helper()
	var loops []*exec.Cmd
	for range runtime.NumCPU() {
		loop := exec.Command("/bin/sh", "-c", "while :; do :; done")
		must(t, loop.Start())
		loops = append(loops, loop)
	}
	release = sync.OnceFunc(func() {
		for _, loop := range loops {
			_ = loop.Process.Kill()
			_ = loop.Wait()
		}
	})
	t.Cleanup(release)
	return release
}

// A load counts the events of all nodes while tasks are started.
type load struct {
	stop func()
	mu   sync.Mutex // guards what follows
	seen map[string]map[api.EventType]int
	lab  *lab.Lab
}

// watchLoad follows the events of all nodes, about themselves and about a job, until check is called.
func watchLoad(ctx context.Context, t testing.TB, lab *lab.Lab, job string) *load {
	t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	l := &load{seen: map[string]map[api.EventType]int{}, lab: lab}
	var followers, begun sync.WaitGroup
	for _, n := range lab.Nodes() {
		l.seen[n.Name] = map[api.EventType]int{}
		begun.Add(1)
		first := sync.OnceFunc(begun.Done)
		followers.Go(func() {
			defer first()
			_ = n.Service().Events(ctx, api.EventFilter{Follow: true}, func(e api.Event) error { // ends with ctx
				first()
				l.mu.Lock()
				defer l.mu.Unlock()
				if e.Job == "" || e.Job == job {
					l.seen[n.Name][e.Type]++
				}
				return nil
			})
		})
	}
	begun.Wait()
	l.stop = sync.OnceFunc(func() {
		cancel()
		followers.Wait()
	})
	t.Cleanup(l.stop)
	return l
}

// check fails the test unless that many tasks were placed, each once, no agent has ended and no
// node was taken for dead.
func (l *load) check(t testing.TB, tasks int) {
	t.Helper()
	l.stop()
	for name, seen := range l.seen {
		if seen[api.EventTaskPlaced] != tasks {
			t.Errorf("%s tells of %d placed tasks, want %d", name, seen[api.EventTaskPlaced], tasks)
		}
		for _, bad := range []api.EventType{api.EventTaskLost, api.EventTaskSuperseded,
			api.EventTaskFailed, api.EventNodeFailed, api.EventNodeIsolated, api.EventReset} {
			if seen[bad] > 0 {
				t.Errorf("%s tells %d times of %s", name, seen[bad], bad)
			}
		}
	}
	for _, words := range l.lab.Fallen() {
		t.Error(words)
	}
}
