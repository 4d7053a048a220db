package nodes_test

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestClaimBlockWhileProcessesStart listens on the ports of a block right after it was claimed,
// while other goroutines start processes, as parallel tests do.
func TestClaimBlockWhileProcessesStart(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux lets a process open ports while it keeps others from being started")
	}
	must(t, exec.Command("true").Run()) // the first start of a process also tests the system's clone, without the lock
	ctx, cancel := context.WithCancel(t.Context())
	var starters sync.WaitGroup
	defer starters.Wait()
	defer cancel()
	for range 4 {
		starters.Go(func() {
			for ctx.Err() == nil {
				_ = exec.CommandContext(ctx, "true").Run()
			}
		})
	}
	for range 40 {
		base, claim, err := lab.ClaimBlock(22000)
		must(t, err)
		for port := base; port < base+3; port++ {
			l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
			must(t, err)
			defer l.Close()
		}
		must(t, claim.Close())
	}
}

// claimAdjacent claims n blocks in a row until the test ends, and returns the first port.
func claimAdjacent(t *testing.T, n int) (first int) {
	t.Helper()
	for next := 21000; next != first+10*n; {
		base, claim, err := lab.ClaimBlock(next)
		must(t, err)
		t.Cleanup(func() { claim.Close() })
		if first == 0 || base != next {
			first = base
		}
		next = base + 10
	}
	return first
}

// TestClaimBlock gives up a claim and goes on to use its ports. So that no lab takes them, its blocks lie
// inside others that stay claimed, four ports after their start.
func TestClaimBlock(t *testing.T) {
	from := claimAdjacent(t, 3) + 4
	base, claim, err := lab.ClaimBlock(from)
	must(t, err)
	next := func(why string) {
		t.Helper()
		got, other, err := lab.ClaimBlock(base)
		if err != nil || got <= base || (got-base)%10 != 0 {
			t.Fatalf("%s, ClaimBlock(%d) = %d, %v, want a later block", why, base, got, err)
		}
		other.Close()
	}
	next("while it is claimed")
	claim.Close()
	for off, network := range map[int]string{0: "tcp", 1: "udp", 2: "tcp"} {
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(base+off))
		var held interface{ Close() error }
		if network == "udp" {
			held, err = net.ListenPacket(network, addr)
		} else {
			held, err = net.Listen(network, addr)
		}
		if err != nil {
			t.Fatalf("ClaimBlock(%d) = %d, but %s %s is taken: %v", from, base, network, addr, err)
		}
		next("with " + network + " " + addr + " taken")
		held.Close()
	}
	if got, _, err := lab.ClaimBlock(60000); err == nil {
		t.Errorf("ClaimBlock(60000) = %d, want an error: those are handed out by the system", got)
	}
}

func TestLabTakesNoDirectoryWithThingsInIt(t *testing.T) {
	dir := t.TempDir()
	testkit.Write(t, filepath.Join(dir, "thesis.tex"), "")
	if _, err := lab.NewLab(lab.Config{Binary: "/bin/sh", Dir: dir}); err == nil {
		t.Error("NewLab in a directory that is not empty = nil error: Close would remove what is there")
	}
	if _, err := lab.Demolish(t.Context(), dir); err == nil {
		t.Error("Demolish of a directory that is no lab = nil error, and it is gone")
	}
	if _, err := os.Stat(filepath.Join(dir, "thesis.tex")); err != nil {
		t.Errorf("what was in the directory: %v", err)
	}
	if _, err := lab.NewLab(lab.Config{Binary: filepath.Join(dir, "orch")}); err == nil || !strings.Contains(err.Error(), "make build") {
		t.Errorf("NewLab without a binary = %v, want what to do", err)
	}
}

func TestLabSaysWhyANodeDoesNotStart(t *testing.T) {
	fake := filepath.Join(t.TempDir(), "orch")
	must(t, os.WriteFile(fake, []byte("#!/bin/sh\necho \"error: $1 wants $ORCH_API a rest\" >&2\nexit 3\n"), 0o700))
	t.Setenv("ORCH_API", "something that a user of the tests has set, not")
	lab, err := lab.NewLab(lab.Config{Binary: fake, Dir: filepath.Join(t.TempDir(), "lab")})
	must(t, err)
	err = lab.Start(rig.Deadline(t, rig.Patience), 2)
	if err == nil || !strings.Contains(err.Error(), "exit status 3") || !strings.Contains(err.Error(), "error: start wants  a rest") {
		t.Errorf("Start of what ends at once = %v, want how it ended and its last words", err)
	}
	if got := lab.Alive(); len(got) != 0 {
		t.Errorf("Alive = %d nodes, want none", len(got))
	}
	out, err := lab.Orch(t.Context(), "token")
	if err != nil || out.Code != 3 || !strings.HasPrefix(out.Stderr, "error: token") {
		t.Errorf("Orch = %+v, %v, want code 3 and its error", out, err)
	}
	if err := lab.Close(); err != nil {
		t.Errorf("Close = %v", err)
	}
}

// TestLabEndsWhatIsItsOwn starts processes that look like tasks of the lab and of another one.
// Close ends only those of the lab.
func TestLabEndsWhatIsItsOwn(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("this system does not show the environment of /bin/sh")
	}
	l, err := lab.NewLab(lab.Config{Binary: "/bin/sh", Dir: filepath.Join(t.TempDir(), "lab")})
	must(t, err)
	own := lookAlike(t, filepath.Join(l.Dir(), "n1/data/tasks/web.1.0.1"))
	clone := lookAlike(t, filepath.Join(l.Dir(), "n2/data/tasks/web.1.0.1"))
	foreign := lookAlike(t, l.Dir()+"-other/n1/data/tasks/web.1.0.1")

	err = lab.Eventually(rig.Deadline(t, rig.Patience), "all processes are seen", func() error {
		procs, err := l.Procs()
		if err == nil && len(procs) != 4 { // each shell and its child
			err = errors.New("there are " + strconv.Itoa(len(procs)))
		}
		return err
	})
	must(t, err)
	procs, err := l.Procs()
	must(t, err)
	if got, err := l.Instances(t.Context()); err != nil || len(got) != 2 || got[0].Task != "web.0" || got[1].Task != "web.0" {
		t.Errorf("Copies = %v, %v, want one of web.0 of each node", got, err)
	}
	for _, p := range procs {
		if p.Node != "id" || p.Epoch != 7 || (p.Group != own.pid && p.Group != clone.pid) || p.Started == "" {
			t.Errorf("Procs has %+v, want node id, epoch 7 and the group %d or %d", p, own.pid, clone.pid)
		}
	}
	if err := l.Close(); err != nil {
		t.Fatalf("Close = %v", err)
	}
	wasEnded(t, l, foreign, own, clone)
	if procs, err := l.Procs(); err != nil || len(procs) != 0 {
		t.Errorf("after Close, Procs = %v, %v, want none", procs, err)
	}
}

// TestDemolish ends a process that looks like an agent of the lab, and not one that only reads
// from it.
func TestDemolish(t *testing.T) {
	l, err := lab.NewLab(lab.Config{Binary: "/bin/sh", Dir: filepath.Join(t.TempDir(), "lab")})
	must(t, err)
	agent := start(t, exec.Command(os.Args[0], "-test.run=^TestHelperWaits$", "--", "--data-dir", filepath.Join(l.Dir(), "n1/data")))
	reader := start(t, exec.Command(os.Args[0], "-test.run=^TestHelperWaits$", "--", "--read", filepath.Join(l.Dir(), "n1/data")))
	killed, err := lab.Demolish(rig.Deadline(t, rig.Patience), l.Dir())
	if err != nil || killed != 1 {
		t.Fatalf("Demolish = %d, %v, want that 1 is killed", killed, err)
	}
	wasEnded(t, l, reader, agent)
}

// wasEnded checks that the directory of a lab and its own processes are gone, and that a foreign one still runs.
func wasEnded(t *testing.T, lab *lab.Lab, foreign child, own ...child) {
	t.Helper()
	for _, c := range own {
		select {
		case <-c.done:
		case <-time.After(rig.Patience):
			t.Errorf("process %d of the lab still runs", c.pid)
		}
	}
	if _, err := os.Stat(lab.Dir()); !os.IsNotExist(err) {
		t.Errorf("the directory of the lab: %v, want that it is gone", err)
	}
	select {
	case <-foreign.done:
		t.Error("a process that is not of the lab was ended")
	default:
	}
}

// TestHelperWaits is not a test: other tests run it in a process that looks like an agent.
func TestHelperWaits(t *testing.T) {
	if os.Getenv("SCENARIOS_HELPER") == "" {
		t.Skip("only run by other tests")
	}
	select {
	case <-t.Context().Done():
	case <-time.After(time.Minute): // if the test does not end it
	}
}

// A child is a process that a test started.
type child struct {
	pid  int
	done <-chan struct{}
}

// lookAlike starts a shell with a child. They have a session and an environment as the process
// driver gives them to tasks.
func lookAlike(t *testing.T, dir string) child {
	t.Helper()
	cmd := exec.Command("/bin/sh", "-c", "sleep 60 & wait")
	cmd.Env = append(os.Environ(), "ORCH_DIR="+dir, "ORCH_NODE=id", "ORCH_TASK=web.0", "ORCH_EPOCH=7")
	return start(t, cmd)
}

// start starts a process in a session of its own and ends it after the test.
func start(t *testing.T, cmd *exec.Cmd) child {
	t.Helper()
	if cmd.Env == nil {
		cmd.Env = append(os.Environ(), "SCENARIOS_HELPER=1")
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	must(t, cmd.Start())
	done := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(done)
	}()
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		<-done
	})
	return child{pid: cmd.Process.Pid, done: done}
}

// The API proxy of one lab must not take a port that another lab has claimed for an agent that is still starting.
func TestListenUnclaimed(t *testing.T) {
	base := claimAdjacent(t, 1)
	if l, err := lab.ListenUnclaimed(base); err == nil {
		l.Close()
		t.Errorf("got a listener on port %d, want an error while its block is claimed", base)
	}
}
