package fence_test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/fence"
)

// fenceProcessOf returns the ID of the fence process that was started last for a folder.
func fenceProcessOf(t *testing.T, folder string) (pid int) {
	t.Helper()
	testkit.Await(t, "a fence process has started", func() bool {
		b, _ := os.ReadFile(filepath.Join(folder, "warden"))
		pid, _ = strconv.Atoi(string(b))
		return pid > 1
	})
	return pid
}

// awaitEnd waits until all threads of a process have ended. Nobody may be there to wait for an orphan.
func awaitEnd(t *testing.T, pid int) {
	t.Helper()
	testkit.Await(t, "the fence process ends", func() bool {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		return err != nil || strings.Contains(string(b), "State:\tZ") && strings.Contains(string(b), "Threads:\t1\n")
	})
}

func (g group) runs() bool {
	select {
	case <-g.ended:
		return false
	default:
		return true
	}
}

// killBoth kills an agent and its fence process so that neither can do anything about the other's death.
func killBoth(t *testing.T, agent *exec.Cmd, folder string) {
	t.Helper()
	pid := fenceProcessOf(t, folder)
	testkit.Must(t, agent.Process.Signal(syscall.SIGSTOP))
	var status syscall.WaitStatus
	_, err := syscall.Wait4(agent.Process.Pid, &status, syscall.WUNTRACED, nil)
	testkit.Must(t, err)
	testkit.Must(t, syscall.Kill(pid, syscall.SIGKILL))
	awaitEnd(t, pid)
	testkit.Must(t, agent.Process.Kill())
	_ = agent.Wait()
}

// A signal to the agent and its fence process leaves the lease in force.
func TestBothSignalled(t *testing.T) {
	testkit.Long(t)
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT} {
		t.Run(signal.String(), func(t *testing.T) {
			g, folder := newGroup(t), t.TempDir()
			agent := startAgent(t, g, folder, time.Second, "")
			pid := fenceProcessOf(t, folder)
			testkit.Must(t, syscall.Kill(pid, signal))
			testkit.Must(t, agent.Process.Kill())
			testkit.Await(t, "the lease ends the container", func() bool { return !g.runs() })
			awaitEnd(t, pid)
		})
	}
}

// systemctl kill -s KILL kills all processes in the cgroup of the agent's unit. The fence process is not among them.
func TestUnitKilled(t *testing.T) {
	g, folder := newGroup(t), t.TempDir()
	unit := g.V2 + ".service"
	testkit.Must(t, os.Mkdir(unit, 0o755))
	t.Cleanup(func() { testkit.Must(t, os.Remove(unit)) })
	agent := startAgent(t, g, folder, time.Second, unit)
	got := strings.Fields(testkit.Read(t, filepath.Join(unit, "cgroup.procs")))
	if want := strconv.Itoa(agent.Process.Pid); len(got) != 1 || got[0] != want {
		t.Errorf("the unit has the processes %v, want only the agent, %s", got, want)
	}
	testkit.Must(t, agent.Process.Kill())
	testkit.Await(t, "the lease ends the container", func() bool { return !g.runs() })
	awaitEnd(t, fenceProcessOf(t, folder))
}

// A person stops the agent, and moves its data directory away.
func TestLeaseOutlastsItsFolder(t *testing.T) {
	testkit.Long(t)
	g := newGroup(t)
	folder := filepath.Join(t.TempDir(), "leases")
	agent := startAgent(t, g, folder, 3*time.Second, "")
	pid := fenceProcessOf(t, folder)
	testkit.Must(t, agent.Process.Kill())
	testkit.Await(t, "the fence process resumes the container", func() bool { return !g.frozen(t) })
	testkit.Must(t, os.Rename(folder, folder+".old"))
	testkit.Await(t, "the lease ends the container", func() bool { return !g.runs() })
	awaitEnd(t, pid)
}

// A machine that shuts down ends the containers first. Then the fence process does not hold it up until their leases are over.
func TestShutdown(t *testing.T) {
	g, folder := newGroup(t), t.TempDir()
	agent := startAgent(t, g, folder, time.Hour, "")
	testkit.Must(t, agent.Process.Kill())
	testkit.Must(t, syscall.Kill(g.pid, syscall.SIGKILL))
	pid := fenceProcessOf(t, folder)
	testkit.Must(t, syscall.Kill(pid, syscall.SIGTERM))
	awaitEnd(t, pid)
}

// The agent resumes what its killed fence process has held, does not take the pause for a whole one, and starts another fence process.
func TestWardenKilled(t *testing.T) {
	g, folder := newGroup(t), t.TempDir()
	w, all := fence.New(folder), []fence.Container{g.Container}
	testkit.Must(t, w.Lease(all, time.Now().Add(time.Hour)))
	resume, err := w.Freeze(t.Context(), all, time.Hour)
	testkit.Must(t, err)
	first := fenceProcessOf(t, folder)
	testkit.Must(t, syscall.Kill(first, syscall.SIGKILL))
	testkit.Await(t, "the container goes on", func() bool { return !g.frozen(t) })
	if _, err := resume(); err == nil {
		t.Error("resume: no error, want one, since the container went on before")
	}
	second := fenceProcessOf(t, folder)
	testkit.Must(t, syscall.Kill(second, syscall.SIGKILL))
	testkit.Await(t, "a fence process is started for the lease", func() bool { return fenceProcessOf(t, folder) != second })
	if !g.runs() {
		t.Error("the container was killed within its lease")
	}
}

// The next agent resumes a container that was left frozen, unless its lease is over.
func TestBothKilled(t *testing.T) {
	for _, over := range []bool{false, true} {
		t.Run(fmt.Sprint("lease is over: ", over), func(t *testing.T) {
			g, folder := newGroup(t), t.TempDir()
			killBoth(t, startAgent(t, g, folder, time.Hour, ""), folder)
			if !g.frozen(t) {
				t.Fatal("the container is not frozen")
			}
			if over { // as after a restart of the agent that took an hour
				path := filepath.Join(folder, g.ID)
				before, after, _ := strings.Cut(testkit.Read(t, path), `"until":`)
				testkit.Must(t, os.WriteFile(path, []byte(before+`"until":0`+strings.TrimLeft(after, "0123456789")), 0o600))
			}
			dead := fenceProcessOf(t, folder)
			testkit.Must(t, fence.New(folder).Recover())
			if g.frozen(t) {
				t.Error("the container stays frozen")
			}
			if over {
				testkit.Await(t, "the container ends", func() bool { return !g.runs() })
				return
			}
			testkit.Await(t, "a fence process is started for the lease", func() bool { return fenceProcessOf(t, folder) != dead })
			if !g.runs() {
				t.Error("the container was killed within its lease")
			}
		})
	}
}

// A container that its engine fails to resume keeps no other one from being held, and is tried again. That ends when the engine
// says, as Docker does with status 500, that it is not paused.
func TestEngineDoesNotResume(t *testing.T) {
	g, folder := newGroup(t), t.TempDir()
	stuck := fence.Container{ID: "stuck", Engine: filepath.Join(t.TempDir(), "engine")}
	l, err := net.Listen("unix", stuck.Engine)
	testkit.Must(t, err)
	defer l.Close()
	var runs atomic.Bool
	go func() {
		_ = http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case !strings.HasSuffix(r.URL.Path, "/unpause"):
			case runs.Load():
				http.Error(w, `{"message":"Container stuck is not paused"}`, http.StatusInternalServerError)
			default:
				http.Error(w, `{"message":"broken"}`, http.StatusInternalServerError)
			}
		}))
	}()
	w := fence.New(folder)
	resume, err := w.Freeze(t.Context(), []fence.Container{stuck}, time.Minute)
	testkit.Must(t, err)
	if _, err := resume(); err == nil {
		t.Fatal("resume: no error, want that of the engine")
	}
	resume, err = w.Freeze(t.Context(), []fence.Container{g.Container}, time.Minute)
	testkit.Must(t, err)
	_, err = resume()
	testkit.Must(t, err)
	cleared := func() bool { return strings.HasPrefix(testkit.Read(t, filepath.Join(folder, "held")), "{}") }
	if cleared() {
		t.Error("the container that is still paused was forgotten")
	}
	runs.Store(true)
	testkit.Await(t, "it is forgotten once it runs", cleared)
}
