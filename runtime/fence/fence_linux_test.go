package fence_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/fence"
)

// TestMain lets the test binary be the process that holds containers, and an agent that dies.
func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == fence.Command {
		if err := fence.Serve(context.Background(), os.Stdin, os.Stdout, os.Args[2]); err != nil {
			panic(err)
		}
		return
	}
	if len(os.Args) == 6 && os.Args[1] == "agent" {
		lease, err := time.ParseDuration(os.Args[4])
		if unit := os.Args[5]; err == nil && unit != "" {
			err = os.WriteFile(filepath.Join(unit, "cgroup.procs"), fmt.Append(nil, os.Getpid()), 0)
		}
		if err != nil {
			panic(err)
		}
		w, one := fence.New(os.Args[2]), fence.Container{ID: "one", V2: os.Args[3]}
		if err := w.Lease([]fence.Container{one}, time.Now().Add(lease)); err != nil {
			panic(err)
		}
		if _, err := w.Freeze(context.Background(), []fence.Container{one}, time.Minute); err != nil {
			panic(err)
		}
		fmt.Println("frozen")
		select {}
	}
	os.Exit(m.Run())
}

// group is a cgroup with one process, as a container has it.
type group struct {
	fence.Container
	pid   int
	ended chan struct{}
}

// groups numbers the cgroups. Each needs its own name, since the fence process of an earlier test may kill its cgroup once more.
var groups atomic.Int32

func newGroup(t *testing.T) group {
	t.Helper()
	at := ""
	for _, dir := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		if _, err := os.Stat(filepath.Join(dir, "cgroup.controllers")); err == nil {
			at = filepath.Join(dir, fmt.Sprintf("orch-test-%d-%d", os.Getpid(), groups.Add(1)))
		}
	}
	if at == "" || os.Mkdir(at, 0o755) != nil {
		t.Skip("no cgroup can be made here")
	}
	sleeper := exec.Command("sleep", "600")
	testkit.Must(t, sleeper.Start())
	g := group{fence.Container{ID: "one", V2: at}, sleeper.Process.Pid, make(chan struct{})}
	go func() { _ = sleeper.Wait(); close(g.ended) }()
	t.Cleanup(func() {
		_ = sleeper.Process.Kill()
		<-g.ended
		testkit.Must(t, os.Remove(at))
	})
	testkit.Must(t, os.WriteFile(filepath.Join(at, "cgroup.procs"), fmt.Append(nil, sleeper.Process.Pid), 0))
	return g
}

func (g group) frozen(t *testing.T) bool {
	t.Helper()
	return strings.Contains(testkit.Read(t, filepath.Join(g.V2, "cgroup.events")), "frozen 1")
}

// startAgent starts a process that gives a lease to g, and freezes it. If unit is not "", it first moves to that cgroup.
func startAgent(t *testing.T, g group, folder string, lease time.Duration, unit string) *exec.Cmd {
	t.Helper()
	agent := exec.Command("/proc/self/exe", "agent", folder, g.V2, lease.String(), unit)
	out, err := agent.StdoutPipe()
	testkit.Must(t, err)
	testkit.Must(t, agent.Start())
	t.Cleanup(func() { _ = agent.Process.Kill(); _ = agent.Wait() })
	if _, err := out.Read(make([]byte, 6)); err != nil || !g.frozen(t) {
		t.Fatalf("the agent holds nothing: %v", err)
	}
	return agent
}

func TestFreeze(t *testing.T) {
	g := newGroup(t)
	w := fence.New(filepath.Join(t.TempDir(), "leases"))
	resume, err := w.Freeze(t.Context(), []fence.Container{g.Container}, time.Minute)
	testkit.Must(t, err)
	if !g.frozen(t) {
		t.Error("the process goes on")
	}
	held, err := resume()
	testkit.Must(t, err)
	if held <= 0 || g.frozen(t) {
		t.Errorf("it was held for %s, and stands still: %t", held, g.frozen(t))
	}
	resume, err = w.Freeze(t.Context(), []fence.Container{g.Container}, time.Second) // it has to stand still within that time
	testkit.Must(t, err)
	testkit.Await(t, "it does not go on when the time is over", func() bool { return !g.frozen(t) })
	if _, err := resume(); err == nil || !strings.Contains(err.Error(), "resumed automatically") {
		t.Errorf("the agent is not told of that: %v", err)
	}
	missing := fence.Container{ID: "missing"}
	if _, err := w.Freeze(t.Context(), []fence.Container{g.Container, missing}, time.Minute); err == nil || g.frozen(t) {
		t.Errorf("with a container that cannot be held: %v; the other one stands still: %t", err, g.frozen(t))
	}
}

// TestAgentDies kills an agent while it holds a container. That goes on at once, and is killed when its lease is over.
func TestAgentDies(t *testing.T) {
	testkit.Long(t)
	g := newGroup(t)
	folder := filepath.Join(t.TempDir(), "leases")
	agent := startAgent(t, g, folder, 5*time.Second, "")
	testkit.Must(t, agent.Process.Signal(syscall.SIGKILL))
	_ = agent.Wait()
	testkit.Await(t, "the container does not go on", func() bool { return !g.frozen(t) })
	select {
	case <-g.ended:
		t.Fatal("it was killed before its lease was over")
	default:
	}
	select {
	case <-g.ended:
	case <-time.After(20 * time.Second):
		t.Fatal("it goes on after its lease")
	}
	testkit.Await(t, "the lease stays", func() bool { return !slices.Contains(testkit.Names(t, folder), g.ID) })
}

// TestLeasePutOff has an agent put off a lease again and again, then take it away, and then give another one that runs out.
func TestLeasePutOff(t *testing.T) {
	testkit.Long(t)
	g := newGroup(t)
	w := fence.New(filepath.Join(t.TempDir(), "leases"))
	began := time.Now()
	const length, times = 3 * time.Second, 8
	ticks := time.NewTicker(500 * time.Millisecond)
	defer ticks.Stop()
	for range times {
		testkit.Must(t, w.Lease([]fence.Container{g.Container}, time.Now().Add(length)))
		<-ticks.C
	}
	testkit.Must(t, w.Release([]string{g.ID, "another"}))
	select {
	case <-g.ended:
		t.Error("it was killed after its lease had been taken away")
	case <-time.After(length + time.Second):
	}
	began = began.Add(length + time.Second)
	testkit.Must(t, w.Lease([]fence.Container{g.Container}, time.Now().Add(length)))
	<-g.ended
	if lasted := time.Since(began); lasted < (times-1)*500*time.Millisecond+length {
		t.Errorf("it was killed after %s", lasted)
	}
}

// The agent starts a container again, with a new lease, while the one before is being ended. The new lease has to hold too.
func TestLeaseAfterLease(t *testing.T) {
	dir := t.TempDir()
	w, c := fence.New(filepath.Join(dir, "leases")), fence.Container{ID: "one", Engine: filepath.Join(dir, "engine")}
	l, err := net.Listen("unix", c.Engine)
	testkit.Must(t, err)
	defer l.Close()
	var kills atomic.Int32
	go func() {
		_ = http.Serve(l, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			if kills.Add(1) > 1 {
				return
			}
			if err := w.Lease([]fence.Container{c}, time.Now().Add(time.Second)); err != nil {
				t.Error(err)
			}
		}))
	}()
	testkit.Must(t, w.Lease([]fence.Container{c}, time.Now()))
	testkit.Await(t, "the second lease ends the container", func() bool { return kills.Load() > 1 })
	testkit.Await(t, "that lease is removed", func() bool { return !slices.Contains(testkit.Names(t, filepath.Join(dir, "leases")), c.ID) })
}
