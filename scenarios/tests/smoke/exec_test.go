package smoke_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/creack/pty"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestExecProcess runs commands in plain processes, from another node than the one that has them.
func TestExecProcess(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := rig.StartLab(t, 2, lab.Config{})
	job := rig.Sleeper("web", 1)
	job.Env = map[string]string{"GREETING": "hello"}
	rig.Place(ctx, t, lab, lab.Nodes()[0], job, rig.Patience)
	testExec(ctx, t, lab, "web", rig.TinyProgram(t))
}

// TestExecDocker does the same in containers.
func TestExecDocker(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := rig.StartDocker(t, 2, lab.Config{})
	job := rig.Boxes(t, "web", 1)
	job.Env = map[string]string{"GREETING": "hello"}
	rig.Place(ctx, t, lab, lab.Nodes()[0], job, rig.EngineTime)
	testExec(ctx, t, lab, "web", "/tiny")
	out, err := lab.Orch(ctx, "exec", "--api", lab.Nodes()[0].APIAddr(), "--privileged", "web", "/tiny", "out", "x")
	must(t, err)
	if out.Code != 125 || !strings.Contains(out.Stderr, "does not allow privileged (missing from its --allow or ORCH_ALLOW)") {
		t.Errorf("--privileged: got %+v, want that the node does not allow it", out)
	}
}

// testExec runs the program tiny in the only task of a job.
func testExec(ctx context.Context, t *testing.T, lab *lab.Lab, name, tiny string) {
	t.Helper()
	from := lab.Nodes()[0]
	if rig.TasksOf(ctx, t, from, name)[0].Node == from.ID() {
		from = lab.Nodes()[1]
	}
	for _, c := range []struct {
		words    string
		out, err string
		code     int
	}{
		{name + ".0 " + tiny + " env GREETING err two exit 7", "hello\n", "two\n", 7},
		{"-e GREETING=bye " + name + " " + tiny + " env GREETING", "bye\n", "", 0},
		{name + " nosuch", "", "error: cannot run \"nosuch\"", 127},
		{name + " /etc/hosts", "", "error: cannot run \"/etc/hosts\": ", 126},
		{name + ".1 date", "", "job web has no task 1", 125},
	} {
		got, err := lab.Orch(ctx, append([]string{"exec", "--api", from.APIAddr()}, strings.Fields(c.words)...)...)
		must(t, err)
		if got.Stdout != c.out || !strings.Contains(got.Stderr, c.err) || got.Code != c.code {
			t.Errorf("orch exec %s: got %+v, want %q, %q and code %d", c.words, got, c.out, c.err, c.code)
		}
	}

	x := openTerminal(ctx, t, 33, 101, "exec", "--api", from.APIAddr(), "-it", name, tiny, "size", "copy", "exit", "9")
	x.await("size 33 101")
	must(t, pty.Setsize(x.screen, &pty.Winsize{Rows: 44, Cols: 111}))
	x.await("size 44 111")
	x.enter("typed\n")
	x.await("typed\r\ntyped\r\n") // the terminal's echo, and the copy
	x.enter("\x04")
	x.ends(9)

	x = openTerminal(ctx, t, 33, 101, "exec", "--api", from.APIAddr(), "-it", name, tiny, "out", "ready", "sleep")
	x.await("ready")
	x.enter("\x03")
	x.ends(128 + int(syscall.SIGINT))
}

// terminal is an orch that runs on a terminal, as for a user.
type terminal struct {
	t      *testing.T
	cmd    *exec.Cmd
	screen *os.File
	shown  strings.Builder
}

func openTerminal(ctx context.Context, t *testing.T, rows, cols uint16, words ...string) *terminal {
	t.Helper()
	binary, err := rig.OrchBinary()
	must(t, err)
	x := &terminal{t: t, cmd: exec.CommandContext(ctx, binary, words...)} // when it is killed, reads from the screen fail
	x.screen, err = pty.StartWithSize(x.cmd, &pty.Winsize{Rows: rows, Cols: cols})
	must(t, err)
	t.Cleanup(func() { _ = x.screen.Close() })
	return x
}

func (x *terminal) enter(keys string) {
	x.t.Helper()
	_, err := x.screen.WriteString(keys)
	must(x.t, err)
}

// await reads until the screen has shown text.
func (x *terminal) await(text string) {
	x.t.Helper()
	for b := make([]byte, 4096); !strings.Contains(x.shown.String(), text); {
		n, err := x.screen.Read(b)
		x.shown.Write(b[:n])
		if err != nil {
			x.t.Fatalf("the terminal shows %q and then %v, want %q", x.shown.String(), err, text)
		}
	}
}

// ends waits until orch has ended, and checks its exit code.
func (x *terminal) ends(want int) {
	x.t.Helper()
	for b, err := make([]byte, 4096), error(nil); err == nil; {
		_, err = x.screen.Read(b) // fails once nobody has the terminal open
	}
	err := x.cmd.Wait()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		x.t.Fatal(err)
	}
	if got := x.cmd.ProcessState.ExitCode(); got != want {
		x.t.Errorf("orch ended with %s after %q, want code %d", fmt.Sprint(x.cmd.ProcessState), x.shown.String(), want)
	}
}
