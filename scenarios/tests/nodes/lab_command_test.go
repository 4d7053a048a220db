package nodes_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/lab/daemon"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestLabCommand makes a cluster with orch lab, breaks and heals it, and kills the process that keeps it. Nothing
// of the lab may outlive that.
func TestLabCommand(t *testing.T) {
	rig.Parallel(t)
	rig.NeedNetwork(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*rig.Patience)
	defer cancel()
	binary, err := rig.OrchBinary()
	must(t, err)
	cache, err := os.MkdirTemp("", "lab") // the names of sockets must be short
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(cache) })
	env := append(os.Environ(), "XDG_CACHE_HOME="+cache)
	orch := func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(ctx, binary, args...)
		cmd.Env = env
		var stderr strings.Builder
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("orch %s: %v: %s", strings.Join(args, " "), err, &stderr)
		}
		return string(out)
	}

	up := orch("lab", "up", "-n", "3")
	apis, ok := strings.CutPrefix(strings.TrimSpace(up), "export ORCH_API=")
	if !ok || strings.Count(apis, ",") != 2 {
		t.Fatalf("orch lab up printed %q, want the ORCH_API of three nodes", up)
	}
	env = append(env, "ORCH_API="+apis)
	orch("run", "--name", "web", "--replicas", "6", "--driver", "process", "sleep", "1000")
	orch("lab", "freeze", "n3")
	orch("lab", "kill", "n3") // also while it does not answer
	orch("lab", "cut", "n1/n2", "--one-way")
	if got := orch("lab", "ls", "-o", "csv"); !strings.Contains(got, "n3,dead,") || !strings.Contains(got, "n1,up,") {
		t.Errorf("after the faults the lab is\n%s\nwant n3 dead and n1 up", got)
	}
	orch("lab", "heal")
	orch("wait", "web")
	if got := orch("lab", "ls", "-o", "csv"); strings.Count(got, ",up,") != 3 {
		t.Errorf("after heal the lab is\n%s\nwant three nodes up", got)
	}

	dir := filepath.Join(cache, "orch-lab")
	inside := func(word string) (pids []int) { // processes with the directory and that word in what /proc shows
		all, err := filepath.Glob("/proc/[0-9]*/environ")
		must(t, err)
		for _, path := range all {
			pid := 0
			_, _ = fmt.Sscanf(path, "/proc/%d/", &pid) // it matches the pattern
			words, _ := os.ReadFile(filepath.Join(filepath.Dir(path), "cmdline"))
			vars, _ := os.ReadFile(path) // the process may have ended
			if strings.Contains(string(words)+string(vars), dir) && strings.Contains(string(words), word) {
				pids = append(pids, pid)
			}
		}
		return pids
	}
	all := inside("")
	if len(all) < 3+6 {
		t.Fatalf("the lab has %d processes, want three agents and six tasks at least", len(all))
	}
	first := inside(daemon.InitCommand)
	if len(first) != 1 {
		t.Fatalf("the first processes of the namespace are %v, want one", first)
	}
	must(t, syscall.Kill(first[0], syscall.SIGKILL))
	must(t, lab.Eventually(ctx, "nothing of the lab runs", func() error {
		if left := inside(""); len(left) > 0 {
			return fmt.Errorf("processes %v are left", left)
		}
		return nil
	}))
	if _, err := daemon.Call(ctx, dir, daemon.Request{Do: "list"}); !errors.Is(err, daemon.ErrNoLab) {
		t.Errorf("the lab says %v, want %v", err, daemon.ErrNoLab)
	}
}
