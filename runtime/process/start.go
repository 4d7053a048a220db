package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

const shell = "/bin/sh"

// wrapperScript runs the command. Its $0 is the attempt's directory, and "$@" is the
// command, so no word of a user is part of the script. Line by line:
//
// The traps keep the wrapper alive when its process group gets a signal. The command does
// not inherit them, as it would inherit ignored signals. On SIGTERM the shell notes the
// signal once the command has ended, before it writes the exit code. Stop sends SIGTERM to
// the whole group, and a machine that shuts down sends it to all processes.
//
// The wrapper then waits for a line from the agent. If the agent dies first, read fails,
// and nothing is run.
//
// File 4 is the task's stderr. The shell itself writes to /dev/null, since its messages,
// such as "Killed", do not belong in the task's log.
//
// File 3 is a pipe to the agent, on which a subshell says that it runs. From then on a
// SIGTERM ends it, since it has none of the traps above. It catches SIGPIPE, because the
// agent may be gone; the command does not inherit that. The subshell then becomes the
// command by exec, so that no builtin of the shell is taken for it.
//
// The exit code is written by a builtin, in a single write. That needs no PATH and no
// further process.
const wrapperScript = `trap : HUP INT QUIT
trap 'echo TERM >"$0/signal"' TERM
read -r ORCH_GO || exit 125
exec 4>&2 2>/dev/null </dev/null
( trap : PIPE; echo >&3; exec 2>&4 3>&- 4>&-; exec "$@" )
ORCH_GO=$?
echo "$ORCH_GO" >"$0/exit"
exit "$ORCH_GO"
`

// subshellWait bounds the wait for the wrapper's subshell. If a busy machine takes longer,
// the start has not failed.
const subshellWait = 5 * time.Second

// Start starts the command in a session of its own. The first word is the absolute path of
// a program, or a name to look up in the task's PATH. A relative path has a meaning only if
// spec names a working directory, since the task starts in an empty one otherwise. The task gets a few harmless variables of
// the agent, those of spec.Env, ORCH_* for each label, and ORCH_DIR, its directory.
func (d *Driver) Start(ctx context.Context, spec runtime.Spec, _ func(api.TaskState, string)) (runtime.Container, error) {
	c, err := d.start(ctx, spec)
	if err != nil {
		return runtime.Container{}, fmt.Errorf("cannot start %.80s: %w", spec.Labels.Task(), err)
	}
	return c, nil
}

func (d *Driver) start(ctx context.Context, spec runtime.Spec) (runtime.Container, error) {
	if err := ctx.Err(); err != nil {
		return runtime.Container{}, err
	}
	id, err := attemptID(spec.Labels)
	if err != nil {
		return runtime.Container{}, err
	}
	cmd, err := d.command(id, spec)
	if err != nil {
		return runtime.Container{}, err
	}
	release, ok := d.lock(id)
	if !ok {
		return runtime.Container{}, runtime.ErrBusy
	}
	defer release()
	old, err := d.load(id)
	exists := err == nil
	if exists && d.inspect(ctx, old).State != runtime.Exited {
		return runtime.Container{}, runtime.ErrBusy
	}
	tempDir, err := os.MkdirTemp(d.cfg.Dir, tempPrefix+"new-")
	if err != nil {
		return runtime.Container{}, err
	}
	began := false
	defer func() {
		if !began {
			_ = os.RemoveAll(tempDir) // or else the next agent removes it
		}
	}()
	kept, write := "", createJSON
	var runs []run
	if exists {
		runs, _ = endRun(old)                  // without its earlier output, the task still has to start
		kept, write = keptWork(old), writeJSON // what it has worked on must outlive a power cut
		cmd.Dir = cmp.Or(cmd.Dir, kept)
	}
	a := attempt{id: id, dir: filepath.Join(d.cfg.Dir, id), labels: spec.Labels, check: checkOf(spec, cmd.Env), ports: spec.NodePorts}
	ready, child, err := os.Pipe()
	if err != nil {
		return runtime.Container{}, err
	}
	defer ready.Close()
	cmd.ExtraFiles = []*os.File{child}
	logDir := tempDir
	if runs != nil {
		logDir = old.dir
	}
	stdin, err := launch(cmd, d.cfg.Nice, tempDir, logDir, &a, write)
	child.Close()
	if err != nil {
		return runtime.Container{}, err
	}
	biasOOM(a.wrapper.PID, spec.Priority) // the program inherits it, since it has yet to start
	if exists {
		err = d.takeOver(old, tempDir, kept, runs)
	}
	if err == nil {
		err = d.begin(a, cmd, tempDir, stdin)
	}
	if err != nil {
		stdin.Close()  // the wrapper then exits without running anything
		_ = cmd.Wait() // its exit code says nothing of use
		return runtime.Container{}, err
	}
	began = true
	awaitSubshell(ready)
	d.watchers.Notify()
	if d.isChild(id) {
		started := a.container(nil)
		started.Unopened = d.unopenedPorts(ctx, a, a.ports, listeners)
		return started, nil
	}
	a, err = d.load(id)
	if err != nil { // it has ended
		return runtime.Container{}, err
	}
	return d.inspect(ctx, a), nil
}

// takeOver moves the working directory and the logs of an exited attempt, as far as it has them, to tempDir, and discards the rest.
func (d *Driver) takeOver(old attempt, tempDir, kept string, runs []run) error {
	if runs != nil {
		if err := moveLogs(old.dir, tempDir, runs); err != nil {
			return err
		}
	}
	if kept != "" {
		work := filepath.Join(tempDir, workDir)
		if err := errors.Join(os.Remove(work), os.Rename(kept, work)); err != nil {
			return err
		}
	}
	return d.discard(old)
}

// keptWork returns the working directory of an exited attempt that starts again, or "" if that is gone.
func keptWork(old attempt) string {
	dir := filepath.Join(old.dir, workDir)
	if info, err := os.Lstat(dir); err != nil || !info.IsDir() {
		return ""
	}
	return dir
}

// launch fills tempDir, the new directory of a, and starts the wrapper, which waits for a
// line on stdin and appends to the logs in logDir. It sets a.wrapper. After an error there is no process.
func launch(
	cmd *exec.Cmd, nice int, tempDir, logDir string, a *attempt, write func(path string, v any) error,
) (stdin io.WriteCloser, err error) {
	work := filepath.Join(tempDir, workDir)
	if err := os.Mkdir(work, 0o700); err != nil {
		return nil, err
	}
	cmd.Dir = cmp.Or(cmd.Dir, work)
	for name, out := range map[string]*io.Writer{"stdout": &cmd.Stdout, "stderr": &cmd.Stderr} {
		f, err := os.OpenFile(logPath(logDir, name), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		*out = f // the child gets the file itself, so that no copying depends on the agent
	}
	stdin, err = cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	resetPriority(cmd.Process.Pid, nice)
	a.wrapper = wrapperProcess{PID: cmd.Process.Pid, StartedAt: time.Now()}
	var ok bool
	a.wrapper.Stamp, ok = startStamp(a.wrapper.PID)
	if !ok {
		err = fmt.Errorf("%s exited immediately", shell)
	} else {
		err = a.describe(tempDir, write) // meanwhile the shell starts
	}
	if err != nil {
		stdin.Close()
		_ = cmd.Wait()
		return nil, err
	}
	return stdin, nil
}

// describe writes the attempt's labels, wrapper, health check and ports to files in dir, from which later agents know the attempt.
func (a *attempt) describe(dir string, write func(path string, v any) error) error {
	err := errors.Join(write(filepath.Join(dir, labelsFile), a.labels), write(filepath.Join(dir, leaderFile), a.wrapper))
	if err == nil && a.check != nil {
		err = write(filepath.Join(dir, healthFile), a.check)
	}
	if err == nil && len(a.ports) > 0 {
		err = write(filepath.Join(dir, portsFile), a.ports)
	}
	return err
}

// begin gives the directory its final name, lets the wrapper go on, and starts a goroutine
// that waits for its end. In this order every process that runs can be found by its
// directory.
func (d *Driver) begin(a attempt, cmd *exec.Cmd, tempDir string, stdin io.WriteCloser) error {
	d.mu.Lock()
	d.forget(a.id, d.live[a.id]) // an earlier run of the same attempt
	live := d.liveState(a.id)
	live.child = true
	live.wrapperSeen = true
	live.attempt = a
	d.mu.Unlock()
	if err := os.Rename(tempDir, a.dir); err != nil {
		d.mu.Lock()
		d.forget(a.id, live)
		d.mu.Unlock()
		return err
	}
	d.inventory.changed.Add(a.id)

	// If the wrapper was killed meanwhile, the write fails, and the goroutine sees its end.
	_, _ = io.WriteString(stdin, "go\n")
	stdin.Close()
	go d.awaitChild(a, cmd)
	return nil
}

// awaitChild waits for a wrapper that this process has started, and finishes the attempt.
func (d *Driver) awaitChild(a attempt, cmd *exec.Cmd) {
	awaitOwn(a.wrapper.PID)
	_ = cmd.Wait() // ProcessState says more than its error
	if d.detached.Load() {
		return
	}
	var observed *ending
	if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		end := endingOf(128 + int(status.Signal()))
		observed = &end
	} else if code := cmd.ProcessState.ExitCode(); code >= 0 {
		end := endingOf(code) // in case the wrapper could not write it to a full disk
		observed = &end
	}
	if _, err := d.finish(context.Background(), a, observed, noLimit); err != nil {
		d.mu.Lock()
		d.liveState(a.id).child = false // so that List tries again
		d.mu.Unlock()
		d.cfg.Log.WithError(err).WithField("task", a.labels.Task().String()).Error("failed to stop all processes of a task")
	}
}

// awaitSubshell waits until the wrapper's subshell says that it runs, or has ended. Before
// that, the wrapper's trap would catch a SIGTERM, and the command would never get it. So a start
// that is no longer wanted waits, too: its caller stops the task next.
func awaitSubshell(ready *os.File) {
	_ = ready.SetReadDeadline(time.Now().Add(subshellWait))
	_, _ = ready.Read(make([]byte, 1)) // any result ends the wait
}
