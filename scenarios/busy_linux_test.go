package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TestBusyMachine is a small BenchmarkThousand without the figures.
func TestBusyMachine(t *testing.T) {
	ctx, lab := startLab(t, 5, roomy())
	occupyCores(t)
	placeBusily(ctx, t, lab, sleeper("hundred", 100))
}

// BenchmarkThousand submits a job of a thousand processes to five nodes while endless loops keep
// every core busy. It reports how long it takes until all run (run-s), the ratio of that to the
// time of a plain program that starts them through the same wrapper beside the same loops
// (ratio), and the agents' processor time (agents-cpu-s) and their share of it (agents-%cpu). It fails if a task is placed
// twice, or a living node is taken for dead.
func BenchmarkThousand(b *testing.B) { startThousand(b, occupyCores) }

// BenchmarkThousandAlone is BenchmarkThousand without the loops.
func BenchmarkThousandAlone(b *testing.B) {
	startThousand(b, func(testing.TB) func() { return func() {} })
}

func startThousand(b *testing.B, load func(testing.TB) (release func())) {
	const count = 1000
	var all busyRuns
	for b.Loop() {
		_, lab := newLab(b, roomy())
		ctx := deadline(b, 5*time.Minute)
		must(b, lab.Start(ctx, 5))
		awaitActing(ctx, b, lab)
		release := load(b)
		run := placeBusily(ctx, b, lab, sleeper("thousand", count))
		wrapper := wrapperOf(b, lab)
		must(b, lab.Close())
		all.add(b, run, startPlainly(b, wrapper, count))
		release()
	}
	all.report(b)
}

// BenchmarkDockerTwoHundred is BenchmarkThousand for two hundred containers on one engine,
// which a plain client creates and starts eight at once.
func BenchmarkDockerTwoHundred(b *testing.B) {
	const count = 200
	var all busyRuns
	for b.Loop() {
		_, lab := startDocker(b, 5, lab.Config{Resources: api.Resources{CPUs: 1000 * api.Core, Memory: 1000 << 30}})
		ctx := deadline(b, 10*time.Minute)
		release := occupyCores(b)
		run := placeBusily(ctx, b, lab, boxes(b, "hundreds", count))
		release()
		list, err := lab.Containers(ctx)
		must(b, err)
		pattern := inspect(ctx, b, lab.Engine(), list[0].ID)
		_, err = lab.Nodes()[0].Service().Remove(ctx, "hundreds", api.WriteOptions{})
		must(b, err)
		noneLeft(ctx, b, lab)
		release = occupyCores(b)
		all.add(b, run, plainly(deadline(b, 10*time.Minute), b, lab, pattern, count, 8))
		release()
		must(b, lab.Close())
	}
	all.report(b)
}

// A busyRun has the time until a job ran, and the processor time that the agents used for it.
type busyRun struct{ took, used time.Duration }

// placeBusily submits the job to the first node and waits until all tasks run.
func placeBusily(ctx context.Context, b testing.TB, lab *lab.Lab, job api.Job) busyRun {
	b.Helper()
	job.Resources.CPUs, job.Resources.Memory = 10, 1<<20
	of := watchLoad(ctx, b, lab, job.Name)
	before, began := usage(b, pidsOf(lab)), time.Now()
	submit(ctx, b, lab.Nodes()[0], job)
	if _, reached, err := lab.Nodes()[0].Service().WaitJob(ctx, job.Name, api.GoalRunning); err != nil || !reached {
		b.Errorf("wait until %s runs: reached %t, %v", job.Name, reached, err)
	}
	run := busyRun{time.Since(began), usage(b, pidsOf(lab)).CPU - before.CPU}
	settle(ctx, b, lab, job.Name, job.Replicas, 2*time.Minute)
	of.check(b, job.Replicas)
	return run
}

// busyRuns are the figures of several runs.
type busyRuns struct{ seconds, ratio, used, share []float64 }

func (all *busyRuns) add(b *testing.B, run busyRun, plain time.Duration) {
	b.Logf("orch %s, plainly %s, the agents used %s", run.took.Round(time.Millisecond), plain.Round(time.Millisecond), run.used)
	all.seconds = append(all.seconds, run.took.Seconds())
	all.ratio = append(all.ratio, run.took.Seconds()/plain.Seconds())
	all.used = append(all.used, run.used.Seconds())
	all.share = append(all.share, 100*run.used.Seconds()/run.took.Seconds()/float64(runtime.NumCPU()))
}

func (all *busyRuns) report(b *testing.B) {
	b.ReportMetric(median(all.seconds), "run-s")
	b.ReportMetric(median(all.ratio), "ratio")
	b.ReportMetric(median(all.used), "agents-cpu-s")
	b.ReportMetric(median(all.share), "agents-%cpu")
}

func pidsOf(lab *lab.Lab) (pids []int) {
	for _, n := range lab.Alive() {
		pids = append(pids, n.PID())
	}
	return pids
}

// occupyCores keeps every core busy until release is called or the test ends.
func occupyCores(t testing.TB) (release func()) {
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

// wrapperOf returns the script in which the process driver runs commands. It is in the arguments
// of every task's first process.
func wrapperOf(t testing.TB, lab *lab.Lab) string {
	t.Helper()
	procs, err := lab.Procs()
	must(t, err)
	for _, p := range procs {
		line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p.PID))
		if words := strings.Split(string(line), "\x00"); err == nil && len(words) > 3 && words[1] == "-c" {
			return words[2]
		}
	}
	t.Fatal("no task has a wrapper")
	return ""
}

// startPlainly starts processes in the wrapper without orch, a few at a time, and returns how
// long it took. Like the agent it waits for the byte that the wrapper writes before it runs the
// command. Then it ends the processes.
func startPlainly(t testing.TB, wrapper string, count int) time.Duration {
	t.Helper()
	root := t.TempDir()
	var mu sync.Mutex // guards started
	var started []*exec.Cmd
	var group errgroup.Group
	group.SetLimit(4 * runtime.NumCPU())
	began := time.Now()
	for i := range count {
		group.Go(func() error {
			dir := filepath.Join(root, fmt.Sprint(i))
			if err := os.Mkdir(dir, 0o700); err != nil {
				return err
			}
			cmd := exec.Command("/bin/sh", "-c", wrapper, dir, "/bin/sleep", "100000")
			cmd.Stdin = strings.NewReader("go\n")
			cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
			begins, child, err := os.Pipe()
			if err != nil {
				return err
			}
			defer begins.Close()
			cmd.ExtraFiles = []*os.File{child}
			err = cmd.Start()
			child.Close()
			if err != nil {
				return err
			}
			mu.Lock()
			started = append(started, cmd)
			mu.Unlock()
			_, err = begins.Read(make([]byte, 1))
			return err
		})
	}
	err := group.Wait()
	took := time.Since(began)
	for _, cmd := range started {
		err = errors.Join(err, syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL))
		_ = cmd.Wait()
	}
	must(t, err)
	return took
}
