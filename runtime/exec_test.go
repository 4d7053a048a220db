package runtime_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

// execCommands has what the tests run, by driver.
var execCommands = map[string]map[string][]string{
	"process": {
		"copy": {"cat"},
		"both": {"sh", "-c", "echo out; echo err >&2; exit 7"},
		"wait": {"sh", "-c", "echo ready; sleep 1000; exit"}, // a shell that became sleep would have no environment for a moment
		"hold": {"sh", "-c", "trap '' HUP TERM; echo ready; while :; do sleep 1000; done"},
	},
	"docker": {
		"copy": {"/tiny", "copy"},
		"both": {"/tiny", "out", "out", "err", "err", "exit", "7"},
		"wait": {"/tiny", "out", "ready", "sleep"},
		"hold": {"/tiny", "ignore", "out", "ready", "child", "sleep"},
	},
}

// firstLine calls done when the first line is written.
type firstLine struct {
	bytes.Buffer
	done func()
}

func (f *firstLine) Write(b []byte) (int, error) {
	n, err := f.Buffer.Write(b)
	if bytes.ContainsRune(b, '\n') {
		f.done()
	}
	return n, err
}

// TestExecInTasks runs commands in tasks of both drivers that run programs.
func TestExecInTasks(t *testing.T) {
	for name, commands := range execCommands {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := rigs[name](t)(t)
			id := r.start(t, r.spec("run")).ID
			t.Run("streams", func(t *testing.T) { testExecStreams(t, r, id, commands) })
			t.Run("no such program", func(t *testing.T) { testExecNothing(t, r, id) })
			t.Run("signal", func(t *testing.T) { testExecSignal(t, r, id, commands["wait"]) })
			t.Run("detached", func(t *testing.T) { testExecDetached(t, r, id, commands["wait"]) })
			for _, what := range []string{"wait", "hold"} {
				t.Run("client gone, "+what, func(t *testing.T) { testExecClientGone(t, r, id, commands[what]) })
			}
			t.Run("signal to the task", func(t *testing.T) { testSignalTask(t, r, id) })
		})
	}
}

// testSignalTask checks that a signal reaches the main process of the task, which then exits.
func testSignalTask(t *testing.T, r rig, id string) {
	send := func(signal string) error {
		_, err := r.Exec(t.Context(), id, api.Exec{Signal: signal}, api.ExecClient{})
		return err
	}
	if err := send("NOSUCH"); api.CodeOf(err) != api.Invalid {
		t.Errorf("an unknown signal: got %v, want the code %s", err, api.Invalid)
	}

	testkit.Must(t, send("winch")) // programs ignore it
	testkit.Must(t, send("9"))
	if got := drivertest.AwaitExit(t, r.Driver, id).ExitCode; got != 128+9 {
		t.Errorf("got the exit code %d, want 137", got)
	}
	if err := send("SIGHUP"); !errors.Is(err, runtime.ErrNotFound) {
		t.Errorf("after the exit: got %v, want %v", err, runtime.ErrNotFound)
	}
}

func testExecStreams(t *testing.T, r rig, id string, commands map[string][]string) {
	var out, errs bytes.Buffer
	end, err := r.Exec(t.Context(), id, api.Exec{Command: commands["both"]}, api.ExecClient{Stdout: &out, Stderr: &errs})
	if out.String() != "out\n" || errs.String() != "err\n" || end != (api.ExecEnd{ExitCode: 7}) || err != nil {
		t.Errorf("got %q, %q, %v, %v; want out, err and exit code 7", &out, &errs, end, err)
	}
	out.Reset()
	input := strings.Repeat("0123456789abcde\n", 1<<18)
	end, err = r.Exec(t.Context(), id, api.Exec{Command: commands["copy"], Stdin: true}, api.ExecClient{
		Stdin: strings.NewReader(input), Stdout: &out, Stderr: &errs,
	})
	if out.String() != input || end != (api.ExecEnd{}) || err != nil {
		t.Errorf("copy: got %d bytes, %v, %v; want %d", out.Len(), end, err, len(input))
	}
	out.Reset()
	end, err = r.Exec(t.Context(), id, api.Exec{Command: commands["copy"]}, api.ExecClient{
		Stdin: strings.NewReader(input), Stdout: &out, Stderr: &errs,
	})
	if out.Len() != 0 || end != (api.ExecEnd{}) || err != nil {
		t.Errorf("copy without input: got %q, %v, %v; want nothing", &out, end, err)
	}
}

func testExecNothing(t *testing.T, r rig, id string) {
	for _, c := range []struct {
		exec api.Exec
		code int
	}{
		{api.Exec{Command: []string{"nosuch"}}, 127},
		{api.Exec{Command: []string{"/nosuch"}, TTY: true}, 127},
		{api.Exec{Command: []string{"nosuch"}, Detach: true}, 127},
		{api.Exec{Command: []string{"/etc/hosts"}}, 126},
		{api.Exec{Command: []string{"/etc/hosts"}, Detach: true}, 126},
		{api.Exec{Command: []string{"/tiny"}, Workdir: "/etc/hosts"}, 126},
	} {
		var out bytes.Buffer
		end, err := r.Exec(t.Context(), id, c.exec, api.ExecClient{Stdout: &out, Stderr: &out})
		if end.ExitCode != c.code || end.Reason == "" || out.Len() != 0 || err != nil {
			t.Errorf("%+v: got %+v, output %q and %v; want code %d with a reason", c.exec, end, &out, err, c.code)
		}
	}
	_, err := r.Exec(t.Context(), strings.Repeat("0", 64), api.Exec{Command: []string{"ls"}}, api.ExecClient{})
	if !errors.Is(err, runtime.ErrNotFound) {
		t.Errorf("in a container that does not exist: got %v, want %v", err, runtime.ErrNotFound)
	}
}

func testExecSignal(t *testing.T, r rig, id string, command []string) {
	control := make(chan api.ExecControl, 1)
	ready := &firstLine{done: func() { control <- api.ExecControl{Signal: "KILL"} }}
	end, err := r.Exec(t.Context(), id, api.Exec{Command: command}, api.ExecClient{Stdout: ready, Stderr: ready, Control: control})
	if end.ExitCode != 128+9 || err != nil {
		t.Errorf("got %+v, %v; want code 137", end, err)
	}
}

// testExecDetached checks that a detached command outlives its client.
func testExecDetached(t *testing.T, r rig, id string, command []string) {
	mark := fmt.Sprintf("detached-%d", time.Now().UnixNano())
	ctx, cancel := context.WithCancel(t.Context())
	end, err := r.Exec(ctx, id, api.Exec{Command: command, Env: map[string]string{"MARK": mark}, Detach: true}, api.ExecClient{})
	cancel()
	if end != (api.ExecEnd{}) || err != nil {
		t.Fatalf("got %+v, %v; want code 0", end, err)
	}
	testkit.Await(t, "a process of the command", func() bool { return marked(t, mark) > 0 })
}

// testExecClientGone checks that no process of the command is left when its client has gone.
func testExecClientGone(t *testing.T, r rig, id string, command []string) {
	mark := fmt.Sprintf("%s-%d", filepath.Base(t.TempDir()), time.Now().UnixNano())
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	before := 0
	ready := &firstLine{done: func() {
		before = marked(t, mark)
		cancel()
	}}
	_, err := r.Exec(ctx, id, api.Exec{Command: command, Env: map[string]string{"MARK": mark}},
		api.ExecClient{Stdout: ready, Stderr: ready})
	if !errors.Is(err, context.Canceled) || errors.Is(err, runtime.ErrLeftRunning) {
		t.Errorf("got %v, want %v", err, context.Canceled)
	}
	if after := marked(t, mark); before == 0 || after != 0 {
		t.Errorf("the command had %d processes, and %d when its client had gone; want some and none", before, after)
	}
}

// marked counts the processes of this machine with that value of MARK.
func marked(t *testing.T, mark string) (count int) {
	t.Helper()
	files, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil || len(files) == 0 {
		t.Skip("this system does not show the environment of processes")
	}
	for _, name := range files {
		if b, err := os.ReadFile(name); err == nil && bytes.Contains(b, []byte("MARK="+mark)) {
			count++
		}
	}
	return count
}
