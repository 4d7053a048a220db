package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	hangupTime = time.Second            // how long a command whose client is gone may take to end after SIGHUP
	lastOutput = 250 * time.Millisecond // how long to wait for more output once the command has ended
	tableTime  = 30 * time.Second       // the timeout for one reading of the process table, which is slow on a busy machine
)

// Exec runs a command as the agent's user, with the environment of the task and in its directory.
// The command belongs to the task, and ends with it at the latest. When ctx ends, the command and
// the processes in its session get a SIGHUP, as from a terminal that is closed, and are killed soon
// after.
//
// If the command leaves processes behind when it ends by itself, they run on, as in a container.
func (d *Driver) Exec(ctx context.Context, id string, e api.Exec, c api.ExecClient) (api.ExecEnd, error) {
	a, err := d.load(id)
	if err == nil && (a.end != nil || !a.wrapper.alive()) {
		err = fmt.Errorf("task %s has exited: %w", a.labels.Task(), runtime.ErrNotFound)
	}
	if err != nil {
		return api.ExecEnd{}, fmt.Errorf("cannot run the command: %w", err)
	}
	if e.Signal != "" {
		return api.ExecEnd{}, d.signalMain(ctx, a, e.Signal)
	}
	if e.Main {
		return api.ExecEnd{}, api.Errorf(api.Invalid, "the command of task %s is already running", a.labels.Task().Slot())
	}
	if e.Archive != nil {
		return api.ExecEnd{}, api.Errorf(api.Invalid, "task %s is a plain process and uses the host's file system", a.labels.Task().Slot()).
			WithHint("to print a file, run: orch exec %s cat FILE", a.labels.Task().Slot())
	}
	if e.User != "" || e.Privileged {
		return api.ExecEnd{}, api.Errorf(api.Invalid, "task %s is a plain process: commands run as the user of its agent",
			a.labels.Task().Slot()).
			WithHint("omit --user and --privileged")
	}
	cmd, err := execCommand(a, e)
	if err != nil {
		return notRun(e, err), nil
	}
	if e.Detach {
		return d.startDetached(cmd, e), nil
	}
	x := &execution{d: d, a: a, cmd: cmd, ended: make(chan struct{})}
	if e.TTY {
		err = x.startOnTerminal(e, c)
	} else {
		err = x.start(e, c)
	}
	if err != nil {
		return notRun(e, err), nil
	}
	return x.run(ctx, c.Control)
}

// signalMain sends a user's signal to the command of an attempt, which is the only child of its wrapper.
func (d *Driver) signalMain(ctx context.Context, a attempt, name string) error {
	signal := unix.SignalNum("SIG" + strings.TrimPrefix(strings.ToUpper(name), "SIG"))
	if number, err := strconv.Atoi(name); err == nil {
		signal = unix.Signal(number)
	}
	if signal == 0 {
		return api.Errorf(api.Invalid, "unknown signal %s", name)
	}

	const wrapperSeen = true
	all, err := d.processesOf(ctx, a, wrapperSeen)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(all, func(p process) bool { return p.parent == a.wrapper.PID })
	if at < 0 {
		return runtime.ErrNotFound
	}
	return unix.Kill(all[at].pid, signal)
}

// startDetached starts cmd without input and output, and does not wait for its end.
func (d *Driver) startDetached(cmd *exec.Cmd, e api.Exec) api.ExecEnd {
	if err := cmd.Start(); err != nil {
		return notRun(e, err)
	}
	resetPriority(cmd.Process.Pid, d.cfg.Nice)
	go func() { _ = cmd.Wait() }() // only so that it leaves no zombie
	return api.ExecEnd{}
}

// notRun returns the result of a command that could not be started because of err: exit code 127 if its program is missing, and else
// 126.
func notRun(e api.Exec, err error) api.ExecEnd {
	if named, ok := errors.AsType[*os.PathError](err); ok { // the Reason names the program already
		err = named.Err
	}
	end := api.ExecEnd{ExitCode: api.ExitCannotInvoke, Reason: fmt.Sprintf("cannot run %q: %v", e.Command[0], err)}
	if errors.Is(err, unix.ENOENT) {
		end.ExitCode = api.ExitNoCommand
	}
	return end
}

// execCommand returns the command for e in a running attempt.
func execCommand(a attempt, e api.Exec) (*exec.Cmd, error) {
	words, err := environmentOf(a.wrapper.PID)
	if err != nil {
		return nil, fmt.Errorf("cannot read the environment of the task: %w", err)
	}
	vars := variables(words)
	if e.TTY {
		vars["TERM"] = "xterm" // as with Docker
	}
	maps.Copy(vars, e.Env)
	maps.Copy(vars, identity(a.labels, a.dir))
	env, err := runtime.Environment(vars)
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(a.dir, workDir)
	if e.Workdir != "" {
		dir = e.Workdir
	}
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return nil, fmt.Errorf("%s is not a directory on this node", dir)
	}
	program := e.Command[0]
	if strings.Contains(program, "/") && !filepath.IsAbs(program) {
		program = filepath.Join(dir, program)
	}
	program, err = lookPath(program, vars["PATH"])
	if err != nil {
		return nil, err
	}
	return &exec.Cmd{Path: program, Args: e.Command, Env: env, Dir: dir, SysProcAttr: &syscall.SysProcAttr{Setsid: true}}, nil
}

// execution is a command that Exec runs. It leads a session.
type execution struct {
	d        *Driver
	a        attempt
	cmd      *exec.Cmd
	terminal *os.File // nil if it has none
	outputs  sync.WaitGroup
	ended    chan struct{} // closed when the command has ended
}

// start starts the command with pipes to the client.
func (x *execution) start(e api.Exec, c api.ExecClient) error {
	var theirs []*os.File
	defer func() {
		for _, f := range theirs {
			f.Close()
		}
	}()
	outputs := map[*os.File]io.Writer{}
	for to, stream := range map[*io.Writer]io.Writer{&x.cmd.Stdout: c.Stdout, &x.cmd.Stderr: c.Stderr} {
		r, w, err := os.Pipe()
		if err != nil {
			return err
		}
		theirs = append(theirs, w)
		outputs[r] = stream
		*to = w
	}
	var stdin io.WriteCloser
	var err error
	if e.Stdin {
		stdin, err = x.cmd.StdinPipe()
	}
	if err == nil {
		err = x.cmd.Start()
	}
	if err != nil {
		for r := range outputs {
			r.Close()
		}
		return err
	}
	if e.Stdin {
		go func() { // it may wait for the client until the connection ends
			_, _ = io.Copy(stdin, c.Stdin) // it fails if the command reads no more
			stdin.Close()
		}()
	}
	for r, to := range outputs {
		x.outputs.Go(func() { x.copyOutput(to, r) })
	}
	return nil
}

// run waits until the command has ended and its output is with the client.
func (x *execution) run(ctx context.Context, control <-chan api.ExecControl) (api.ExecEnd, error) {
	pid := x.cmd.Process.Pid
	resetPriority(pid, x.d.cfg.Nice)
	stamp, _ := startStamp(pid) // if it has ended already, it has none
	go func() {
		_ = x.cmd.Wait() // ProcessState says more than its error
		close(x.ended)
	}()
	for running := true; running; {
		select {
		case <-x.ended:
			running = false
		case c := <-control:
			x.take(c)
		case <-ctx.Done():
			if err := x.hangUp(process{pid: pid, stamp: stamp}); err != nil {
				return api.ExecEnd{}, err
			}
			x.outputs.Wait()
			return api.ExecEnd{}, ctx.Err()
		}
	}
	x.outputs.Wait()
	if status, ok := x.cmd.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return api.ExecEnd{ExitCode: 128 + int(status.Signal())}, nil
	}
	return api.ExecEnd{ExitCode: x.cmd.ProcessState.ExitCode()}, nil
}

// take applies a control message of the client: it resizes the terminal, or sends a signal to the command's process group.
func (x *execution) take(c api.ExecControl) {
	if c.Rows > 0 && c.Cols > 0 && x.terminal != nil {
		_ = resize(x.terminal, c.Rows, c.Cols) // the command goes on with the old size
	}
	if slices.Contains(api.ExecSignals(), c.Signal) {
		_ = unix.Kill(-x.cmd.Process.Pid, unix.SignalNum("SIG"+c.Signal)) // it fails if the command has just ended
	}
}

// copyOutput copies the command's output from r to the client, and closes r. It returns when all writers have closed their end, or when
// the command has ended and the processes that it has left behind have been silent for a while.
func (x *execution) copyOutput(to io.Writer, r *os.File) {
	defer r.Close()
	done := make(chan struct{})
	defer close(done)
	go func() {
		select {
		case <-done:
		case <-x.ended:
			_ = r.SetReadDeadline(time.Now().Add(lastOutput))
		}
	}()
	buffer := make([]byte, 32<<10)
	for silent := false; ; {
		n, err := r.Read(buffer)
		if n > 0 {
			silent = false
			if _, err := to.Write(buffer[:n]); err != nil {
				to = io.Discard // the client is gone, and ctx ends the command
			}
		}
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded) && !silent:
			silent = true // the client may have been slow, so there may be more
			_ = r.SetReadDeadline(time.Now().Add(lastOutput))
		case err != nil:
			return
		}
	}
}

// hangUp ends all processes in the session of leader.
func (x *execution) hangUp(leader process) error {
	_ = unix.Kill(-leader.pid, unix.SIGHUP)
	patience := time.NewTimer(hangupTime)
	defer patience.Stop()
	select {
	case <-x.ended:
	case <-patience.C:
	}
	var end time.Time // counts from the first kill, so that the time for readings is not held against the processes
	for {
		looked := time.Now()
		left, err := x.killSession(leader)
		switch {
		case err != nil:
			return fmt.Errorf("%w: %w", runtime.ErrLeftRunning, err)
		case left == 0:
			return nil
		case end.IsZero():
			end = time.Now().Add(killWait + hangupTime)
		case looked.After(end):
			return fmt.Errorf("%w: %d processes did not exit", runtime.ErrLeftRunning, left)
		}
		<-time.After(20 * time.Millisecond)
	}
}

// killSession kills the processes in the session of leader, and returns how many there were. Once the leader has ended, its ID may
// belong to a process of somebody else. Then only processes with the attempt's ORCH_DIR count.
func (x *execution) killSession(leader process) (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), tableTime)
	defer cancel()
	all, err := x.d.table.read(ctx)
	if err != nil {
		return 0, err
	}
	leads := slices.ContainsFunc(all, func(p process) bool { return p.pid == leader.pid && p.stamp == leader.stamp })
	left := 0
	for _, p := range all {
		if p.zombie || p.session != leader.pid || !leads && !slices.Contains(p.identity, dirVariable+"="+x.a.dir) {
			continue
		}
		left++
		if stamp, alive := startStamp(p.pid); alive && stamp == p.stamp {
			_ = unix.Kill(p.pid, unix.SIGKILL) // the next reading shows whether it is gone
		}
	}
	return left, nil
}
