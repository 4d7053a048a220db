package nodes_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/prometheus/procfs"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// A confinedRoot runs orch as root without some capabilities. Its labs and experiments keep all their files in dir.
type confinedRoot struct {
	t       *testing.T
	dir     string
	dropped string // for setpriv, such as "-sys_admin"
	env     []string
}

func newConfinedRoot(t *testing.T, dropped string) *confinedRoot {
	t.Helper()
	rig.Parallel(t)
	testkit.Integration(t)
	rig.NeedNetwork(t) // so that only the dropped capabilities are missing
	testkit.NeedPrograms(t, "setpriv")

	dir, err := os.MkdirTemp("", "lab") // the names of sockets must be short
	must(t, err)
	r := &confinedRoot{t: t, dir: dir, dropped: dropped, env: append(os.Environ(), "XDG_CACHE_HOME="+dir, "TMPDIR="+dir)}
	t.Cleanup(func() {
		for _, pid := range r.processes("") {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it fails if the process has just ended
		}
		os.RemoveAll(dir)
	})
	return r
}

func (r *confinedRoot) command(line string) *exec.Cmd {
	binary, err := rig.OrchBinary()
	must(r.t, err)
	args := append([]string{"--bounding-set=" + r.dropped, "--inh-caps=" + r.dropped, binary}, strings.Fields(line)...)
	cmd := exec.CommandContext(r.t.Context(), "setpriv", args...)
	cmd.Env = r.env
	cmd.Dir = r.dir
	return cmd
}

// orch runs a command, checks its exit code, and returns all its output.
func (r *confinedRoot) orch(line string, want int) string {
	r.t.Helper()
	cmd := r.command(line)
	out, err := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != want {
		r.t.Fatalf("orch %s: got exit code %d (%v), want %d:\n%s", line, got, err, want, out)
	}
	return string(out)
}

// processes returns the processes of r's labs that have an argument that begins with prefix.
func (r *confinedRoot) processes(prefix string) (pids []int) {
	all, err := procfs.AllProcs()
	must(r.t, err)
	for _, p := range all {
		args, _ := p.CmdLine() // the process may have ended
		env, _ := p.Environ()
		isOurs := strings.Contains(fmt.Sprint(args, env), r.dir+"/")
		if isOurs && slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, prefix) }) {
			pids = append(pids, p.PID)
		}
	}
	return pids
}

func (r *confinedRoot) awaitNothingLeft() {
	r.t.Helper()
	testkit.Await(r.t, "no process or directory of a lab is left", func() bool {
		left, err := filepath.Glob(filepath.Join(r.dir, "orch-*"))
		must(r.t, err)
		return len(left) == 0 && len(r.processes("")) == 0
	})
}

func TestLabWithoutCapabilities(t *testing.T) {
	t.Parallel() // its subtests take turns
	for dropped, missing := range map[string]string{
		"-sys_admin,-net_admin": "CAP_SYS_ADMIN and CAP_NET_ADMIN", "-sys_admin": "CAP_SYS_ADMIN", "-net_admin": "CAP_NET_ADMIN",
	} {
		t.Run(missing, func(t *testing.T) {
			r := newConfinedRoot(t, dropped)
			rig.Says(t, "--nat", r.orch("lab up --nat", 2), "--nat requires "+missing+"\n")
			rig.Says(t, "a scenario", r.orch("scenario run visitors-split", 1), "requires "+missing+", to give")

			_, api, _ := strings.Cut(r.orch("lab up -n 1", 0), "export ")
			r.env = append(r.env, strings.TrimSpace(api))
			r.orch("run --name web --driver process sleep 1000", 0)
			rig.Says(t, "a second lab", r.orch("lab up", 2), "a lab is already running", "this shell was not switched")
			rig.Says(t, "cut", r.orch("lab cut n1", 1), "requires "+missing+"\n")
			rig.Says(t, "unplug", r.orch("lab unplug n1", 0), "dropping packets requires "+missing+".", "frozen")

			daemons := r.processes("keep")
			for _, pid := range daemons {
				_ = syscall.Kill(pid, syscall.SIGKILL) // in a PID namespace, the first kill ends all
			}
			testkit.Await(t, "the daemon ends", func() bool { return len(r.processes("keep")) == 0 })
			r.orch("lab down", 0)
			r.awaitNothingLeft()
		})
	}
}

// Without a PID namespace, each of the two processes of an experiment cleans up if the other one is killed.
func TestKilledExperimentWithoutCapabilities(t *testing.T) {
	t.Parallel() // its subtests take turns
	for _, victim := range []string{"parent", "child"} {
		t.Run(victim, func(t *testing.T) {
			r := newConfinedRoot(t, "-sys_admin,-net_admin")
			testkit.Write(t, filepath.Join(r.dir, "long.yaml"), `question: What is left?
nodes: 2
steps:
  - run: {name: web, command: [sleep, "54321"]}
  - wait: 5m
  - unplug: n2
measure: [repaired]
`)
			log, err := os.Create(filepath.Join(r.dir, "log"))
			must(t, err)
			defer log.Close()

			parent := r.command("scenario run long.yaml --repeat 1")
			parent.Stderr = log
			must(t, parent.Start())
			testkit.Await(t, "the task runs", func() bool { return len(r.processes("54321")) > 0 })

			pid := parent.Process.Pid
			if victim == "child" {
				pid = r.processes("--enclosed")[0]
			}
			must(t, syscall.Kill(pid, syscall.SIGKILL))
			if parent.Wait() == nil {
				t.Error("got exit code 0, want a failure")
			}
			r.awaitNothingLeft()
			rig.Says(t, "the experiment", testkit.Read(t, log.Name()), "dropping packets requires CAP_SYS_ADMIN and CAP_NET_ADMIN.")
		})
	}
}
