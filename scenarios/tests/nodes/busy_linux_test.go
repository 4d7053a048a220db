package nodes_test

import (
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

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestBusyMachine is a small BenchmarkThousand without the figures.
func TestBusyMachine(t *testing.T) {
	ctx, lab := rig.StartLab(t, 5, rig.Roomy())
	rig.OccupyCores(t)
	rig.PlaceBusily(ctx, t, lab, rig.Sleeper("hundred", 100))
}

// BenchmarkThousand submits a job of a thousand processes to five nodes while endless loops keep
// every core busy. It reports how long it takes until all run (run-s), the ratio of that to the
// time of a plain program that starts them through the same wrapper beside the same loops
// (ratio), and the agents' processor time (agents-cpu-s) and their share of it (agents-%cpu). It fails if a task is placed
// twice, or a living node is taken for dead.
func BenchmarkThousand(b *testing.B) { startThousand(b, rig.OccupyCores) }

// BenchmarkThousandAlone is BenchmarkThousand without the loops.
func BenchmarkThousandAlone(b *testing.B) {
	startThousand(b, func(testing.TB) func() { return func() {} })
}

func startThousand(b *testing.B, load func(testing.TB) (release func())) {
	const count = 1000
	var all rig.BusyRuns
	for b.Loop() {
		_, lab := rig.NewLab(b, rig.Roomy())
		ctx := rig.Deadline(b, 5*time.Minute)
		must(b, lab.Start(ctx, 5))
		rig.AwaitActing(ctx, b, lab)
		release := load(b)
		run := rig.PlaceBusily(ctx, b, lab, rig.Sleeper("thousand", count))
		wrapper := wrapperOf(b, lab)
		must(b, lab.Close())
		all.Add(b, run, startPlainly(b, wrapper, count))
		release()
	}
	all.Report(b)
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
