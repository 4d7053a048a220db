package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// patience is the time limit for one outcome. It only ends a test that would hang: how long things take is measured by benchmarks.
const patience = 2 * time.Minute

// root is the environment variable with the directory for everything that the tests make.
const root = "SCENARIOS_ROOT"

// TestMain runs the tests in a child process and cleans up after it: a test that panics does not
// run its own clean-up, and would leave its nodes running.
func TestMain(m *testing.M) {
	var code int
	var err error
	if os.Getenv(root) == "" {
		code, err = supervise()
	} else if err = limitTurns(); err == nil {
		code = m.Run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "run the scenarios:", err)
		code = 1
	}
	os.Exit(code)
}

// supervise runs this program again with the same arguments, and then ends the labs that are
// still up.
func supervise() (code int, err error) {
	dir, err := os.MkdirTemp("", "orch-scenarios-")
	if err != nil {
		return 1, err
	}
	defer os.RemoveAll(dir)
	// Parallel tests mostly wait, so more of them run at a time than there are cores.
	child := exec.Command(os.Args[0], append([]string{"-test.parallel=4"}, os.Args[1:]...)...)
	child.Env = append(os.Environ(), root+"="+dir, "TMPDIR="+dir, "XDG_CONFIG_HOME="+dir) // orch must not find the user's contexts
	if config, err := os.UserConfigDir(); err == nil && os.Getenv("GOENV") == "" {        // go keeps its settings
		child.Env = append(child.Env, "GOENV="+filepath.Join(config, "go", "env"))
	}
	child.Stdin, child.Stdout, child.Stderr = os.Stdin, os.Stdout, os.Stderr
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
	// Without this, a write to a closed pipe would end this process before it has cleaned up.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	if err := child.Start(); err != nil {
		return 1, err
	}
	go func() {
		for s := range signals {
			_ = child.Process.Signal(s) // it fails if the child has ended
		}
	}()
	_ = child.Wait() // ProcessState has the exit code
	labs, err := filepath.Glob(filepath.Join(dir, "orch-lab-*"))
	for _, l := range labs {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		killed, sweepErr := lab.Demolish(ctx, l)
		cancel()
		fmt.Fprintf(os.Stderr, "a test left %s up: %d processes and containers ended\n", l, killed)
		err = errors.Join(err, sweepErr)
		if _, noImage := os.Stat(filepath.Join(dir, imageFile)); noImage == nil { // tests have used the engine
			err = errors.Join(err, forgetVolumes(l))
		}
	}
	err = errors.Join(err, forgetImage(dir))
	if len(labs) > 0 || child.ProcessState.ExitCode() < 0 {
		return 1, err
	}
	return child.ProcessState.ExitCode(), err
}

// orchBinary returns $ORCH_BIN or, without that variable, builds orch once.
var orchBinary = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("ORCH_BIN"); path != "" {
		abs, err := filepath.Abs(path)
		if err != nil {
			return "", err
		}
		_, err = os.Stat(abs) // so that go test does not use a cached result of another binary
		return abs, err
	}
	return build("orch", "../cmd/orch")
})

// build builds a static program from a package of this tree.
func build(name, pkg string, flags ...string) (string, error) {
	path := filepath.Join(os.Getenv(root), name)
	cmd := exec.Command("go", append(append([]string{"build", "-trimpath", "-ldflags=-s -w", "-o", path}, flags...), pkg)...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", pkg, err, out)
	}
	return path, nil
}

// regions counts the ranges of ports that labs get in turn. So labs that run at the same time
// use different ranges, and none takes the ports of a node that another lab has killed and will
// start again.
var regions = func() *atomic.Uint32 {
	n := new(atomic.Uint32)
	n.Store(uint32(os.Getpid())) // so that two runs of the tests begin at different ranges
	return n
}()

// newLab makes an empty lab and a context with the test's time limit. The lab is closed after
// the test. If the test fails, the last lines of the nodes' logs are shown.
func newLab(t testing.TB, cfg lab.Config) (context.Context, *lab.Lab) {
	t.Helper()
	testkit.Integration(t)
	binary, err := orchBinary()
	must(t, err)
	cfg.Binary = binary
	cfg.Log = t.Output()
	if cfg.FirstPort == 0 {
		cfg.FirstPort = 10000 + 1000*int(regions.Add(1)%22)
	}
	lab, err := lab.NewLab(cfg)
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			for _, n := range lab.Nodes() {
				t.Logf("last words of %s:\n%s", n.Name, n.LastWords())
			}
		}
		var folders []string
		if cfg.Driver == "docker" {
			folders = secretFolders(lab) // while the nodes have their data directories
		}
		if err := lab.Close(); err != nil {
			t.Errorf("close the lab: %v", err)
		}
		for _, folder := range folders {
			_ = os.RemoveAll(folder) // only root may
		}
		if cfg.Driver == "docker" {
			must(t, forgetVolumes(lab.Dir()))
		}
	})
	return deadline(t, 5*patience), lab
}

// startLab is newLab with that many nodes, which are ready.
func startLab(t testing.TB, nodes int, cfg lab.Config) (context.Context, *lab.Lab) {
	t.Helper()
	ctx, lab := newLab(t, cfg)
	must(t, lab.Start(ctx, nodes))
	return ctx, lab
}

// sleeper returns a job of processes that do nothing.
func sleeper(name string, replicas int) api.Job {
	j := api.NewJob()
	j.Name, j.Replicas = name, replicas
	j.Driver, j.Command = "process", []string{"sleep", "100000"}
	return j
}

// submit submits a job to a node. It must be on all disks that it takes.
func submit(ctx context.Context, t testing.TB, n *lab.Node, j api.Job) api.Job {
	t.Helper()
	w, err := n.Service().Submit(ctx, j, api.WriteOptions{})
	if err != nil {
		t.Fatalf("submit %s to %s: %v", j.Name, n.Name, err)
	}
	if !w.Durable() {
		t.Fatalf("submit %s to %s: on %d disks, want %d", j.Name, n.Name, w.Disks, w.Wanted)
	}
	return w.Job
}

// settle waits until want tasks of a job run, each once, and all nodes agree on that
// ([lab.Lab.CheckJob]).
func settle(ctx context.Context, t testing.TB, lab *lab.Lab, job string, want int, within time.Duration) {
	t.Helper()
	eventually(ctx, t, fmt.Sprintf("%s runs %d times", job, want), within,
		func(ctx context.Context) error { return lab.CheckJob(ctx, job, want) })
}

// place submits a job to a node and waits until all its replicas run.
func place(ctx context.Context, t testing.TB, lab *lab.Lab, n *lab.Node, j api.Job, within time.Duration) {
	t.Helper()
	submit(ctx, t, n, j)
	settle(ctx, t, lab, j.Name, j.Replicas, within)
}

// placeEvenly is like place, but gives each node the same number of tasks. Otherwise a node whose bid is
// late would get none, and a task would move there a minute later.
func placeEvenly(ctx context.Context, t testing.TB, lab *lab.Lab, n *lab.Node, j api.Job) {
	t.Helper()
	limited := j
	limited.MaxPerNode = j.Replicas / len(lab.Nodes())
	place(ctx, t, lab, n, limited, patience)

	_, err := n.Service().Put(ctx, j, api.WriteOptions{})
	must(t, err)
}

// remove removes a job through a node.
func remove(ctx context.Context, t testing.TB, n *lab.Node, job string) {
	t.Helper()
	_, err := n.Service().Remove(ctx, job, api.WriteOptions{})
	must(t, err)
}

// bringBack starts the agents of nodes again, and waits until all nodes see each other.
func bringBack(ctx context.Context, t testing.TB, lab *lab.Lab, nodes ...*lab.Node) {
	t.Helper()
	must(t, lab.Restart(ctx, nodes...))
	must(t, lab.AwaitReady(ctx))
}

// others returns all nodes of the lab but one.
func others(l *lab.Lab, but *lab.Node) []*lab.Node {
	return slices.DeleteFunc(l.Nodes(), func(n *lab.Node) bool { return n == but })
}

// tasksOf returns the tasks of a job as a node lists them.
func tasksOf(ctx context.Context, t testing.TB, n *lab.Node, job string) []api.Task {
	t.Helper()
	tasks, err := n.Service().Tasks(ctx, api.TaskFilter{Job: job})
	if err != nil {
		t.Fatalf("tasks of %s at %s: %v", job, n.Name, err)
	}
	return tasks
}

// must ends the test if there is an error.
var must = testkit.Must
