package docker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	maxReason   = 4 << 10                // the most bytes that are kept of the engine's reason why a command cannot run
	execEndPoll = 200 * time.Millisecond // the longest pause between polls for the end of a command whose output has ended
)

// execution is a command that Exec runs in a container, or the main program of an attended task.
type execution struct {
	d         *Driver
	container string // the container's ID
	id        string // the engine's ID of the exec; "" for the main program of an attended task
	begin     string // for an attended task, the path of the file that lets its main program begin
	streams   types.HijackedResponse
}

// Exec runs a command with the engine's exec. An engine cannot end such a command, so the driver
// sends signals to its processes itself. That works if the agent runs on the machine of the engine
// and has the right to, as root has.
func (d *Driver) Exec(ctx context.Context, id string, e api.Exec, c api.ExecClient) (api.ExecEnd, error) {
	in, box, err := d.inspect(ctx, id)
	switch {
	case err != nil:
		return api.ExecEnd{}, fmt.Errorf("cannot run the command: %w", err)
	case box.State != runtime.Running:
		return api.ExecEnd{}, fmt.Errorf("cannot run the command: task %s has exited: %w", box.Labels.Task(), runtime.ErrNotFound)
	}
	if err := d.permit(api.Access{Privileged: e.Privileged}); err != nil {
		return api.ExecEnd{}, api.Errorf(api.Invalid, "a privileged command cannot run: %v", err)
	}
	if e.Signal != "" {
		return api.ExecEnd{}, d.signalMain(ctx, in.ID, e.Signal)
	}
	if e.Archive != nil {
		return api.ExecEnd{}, d.archive(ctx, in, *e.Archive, c)
	}
	if e.Detach {
		return d.execDetached(ctx, in.ID, e)
	}
	start := d.startExec
	if e.Main {
		start, e.TTY = d.startMain, in.Config.Tty
	}
	x, err := start(ctx, in, e)
	if lacksUser(e, err) {
		return notRun(err.Error()), nil
	}
	if err != nil {
		return api.ExecEnd{}, fmt.Errorf("exec in task %s failed: %w", box.Labels.Task(), err)
	}
	defer os.Remove(x.begin)
	defer x.streams.Close()
	hung := make(chan error, 1)
	stop := context.AfterFunc(ctx, func() {
		hung <- x.hangUp()
		x.streams.Close()
	})
	controlled, cancel := context.WithCancel(ctx)
	defer cancel()
	go x.control(controlled, e, c.Control)
	if e.Stdin {
		go func() { // it may wait for the client until the connection ends
			_, _ = io.Copy(x.streams.Conn, c.Stdin) // it fails if the command reads no more
			_ = x.streams.CloseWrite()
		}()
	}
	end, err := x.follow(ctx, e.TTY, c)
	if !stop() {
		return api.ExecEnd{}, errors.Join(ctx.Err(), <-hung)
	}
	if err != nil {
		return api.ExecEnd{}, fmt.Errorf("exec in task %s failed: %w", box.Labels.Task(), err)
	}
	return end, nil
}

// startExec has the engine start a command. The caller closes the streams.
func (d *Driver) startExec(ctx context.Context, in container.InspectResponse, e api.Exec) (*execution, error) {
	env, err := runtime.Environment(e.Env)
	if err != nil {
		return nil, err
	}
	x := &execution{d: d, container: in.ID}
	options := execOptions(e, env)
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		created, err := conn.ContainerExecCreate(ctx, in.ID, options)
		if err != nil {
			return err
		}
		x.id = created.ID
		x.streams, err = conn.ContainerExecAttach(ctx, x.id,
			container.ExecAttachOptions{Tty: options.Tty, ConsoleSize: options.ConsoleSize})
		return err
	})
	return x, err
}

// execDetached has the engine start a command to which nobody is attached.
func (d *Driver) execDetached(ctx context.Context, id string, e api.Exec) (api.ExecEnd, error) {
	env, err := runtime.Environment(e.Env)
	if err != nil {
		return api.ExecEnd{}, err
	}
	x := &execution{d: d, container: id}
	var refusal error // as the engine has worded it
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		created, err := conn.ContainerExecCreate(ctx, id, execOptions(e, env))
		if err != nil {
			return err
		}
		x.id = created.ID
		refusal = conn.ContainerExecStart(ctx, x.id, container.ExecStartOptions{Detach: true})
		return refusal
	})
	if err == nil {
		return api.ExecEnd{}, nil
	}
	if lacksUser(e, err) {
		return notRun(err.Error()), nil
	}
	if refusal != nil {
		if state, err := x.inspect(ctx); err == nil && state.Pid == 0 && state.ExitCode != 0 {
			return notRun(refusal.Error()), nil
		}
	}
	return api.ExecEnd{}, fmt.Errorf("cannot run the command: %w", err)
}

// lacksUser reports whether the engine has rejected a command because the container lacks its user or group.
// Docker 28 checks that in advance, while older engines fail to start the command.
func lacksUser(e api.Exec, err error) bool { return e.User != "" && cerrdefs.IsInvalidArgument(err) }

func execOptions(e api.Exec, env []string) container.ExecOptions {
	o := container.ExecOptions{
		User: e.User, Privileged: e.Privileged, Tty: e.TTY, AttachStdin: e.Stdin, AttachStdout: !e.Detach, AttachStderr: !e.Detach,
		Env: env, WorkingDir: e.Workdir, Cmd: e.Command,
	}
	if e.TTY && e.Rows > 0 && e.Cols > 0 {
		o.ConsoleSize = &[2]uint{uint(e.Rows), uint(e.Cols)}
	}
	return o
}

// control applies the client's terminal sizes and signals to the command until ctx ends. It begins by setting the size in e, since
// engines before Docker 23 ignore the size that comes with the command.
func (x *execution) control(ctx context.Context, e api.Exec, from <-chan api.ExecControl) {
	for c := (api.ExecControl{Rows: e.Rows, Cols: e.Cols}); ; {
		if e.TTY && c.Rows > 0 && c.Cols > 0 {
			_ = x.d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
				// the command goes on with the old size
				size := container.ResizeOptions{Height: uint(c.Rows), Width: uint(c.Cols)}
				if x.id == "" {
					return conn.ContainerResize(ctx, x.container, size)
				}
				return conn.ContainerExecResize(ctx, x.id, size)
			})
		}
		if c.Signal != "" {
			if err := x.signal(ctx, c.Signal); err != nil {
				x.d.cfg.Log.WithError(err).WithField("container", x.container).Warn("failed to send a signal to a command in a container")
			}
		}
		select {
		case <-ctx.Done():
			return
		case c = <-from:
		}
	}
}

// follow copies the command's output to the client until it ends, and returns how the command ended.
func (x *execution) follow(ctx context.Context, tty bool, c api.ExecClient) (api.ExecEnd, error) {
	begun := false
	for {
		stream, data, err := x.next(tty)
		if errors.Is(err, io.EOF) {
			return x.awaitEnd(ctx)
		}
		if err != nil {
			return api.ExecEnd{}, err
		}
		if !begun {
			end, err := x.failure(ctx, tty, data)
			if err != nil || end.Reason != "" {
				return end, err
			}
			begun = true
		}
		to := c.Stdout
		if stream == "stderr" {
			to = c.Stderr
		}
		if _, err := to.Write(data); err != nil {
			return api.ExecEnd{}, err
		}
	}
}

// next returns the next piece of the command's output, and the name of its stream. It fails with io.EOF after the last piece.
func (x *execution) next(tty bool) (stream string, data []byte, err error) {
	if !tty {
		return readFrame(x.streams.Reader)
	}
	if _, err := x.streams.Reader.Peek(1); err != nil {
		return "", nil, err
	}
	data = make([]byte, x.streams.Reader.Buffered())
	_, err = io.ReadFull(x.streams.Reader, data)
	return "stdout", data, err
}

// failure checks whether the command could not be run at all. The engine then writes the reason in place of the output, and said is the
// first piece of that. If the command has run, the Reason of the result is "".
func (x *execution) failure(ctx context.Context, tty bool, said []byte) (api.ExecEnd, error) {
	state, err := x.inspect(ctx)
	if err != nil || !x.neverRan(ctx, state) {
		return api.ExecEnd{}, err
	}
	said = append(said, x.rest(tty)...)
	return notRun(string(bytes.TrimSpace(said[:min(len(said), maxReason)]))), nil
}

// neverRan reports whether the command with that state has ended without a process. Docker keeps the PID of a command that has run.
// Podman clears it, so there the exit code has to tell.
func (x *execution) neverRan(ctx context.Context, state container.ExecInspect) bool {
	if state.Running || state.Pid != 0 {
		return false
	}

	podman := false // without an answer, the engine counts as Docker
	_ = x.d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) (err error) {
		podman, err = isPodman(ctx, conn)
		return err
	})
	return !podman
}

// rest reads the rest of the engine's message about a command that could not be run, up to about maxReason bytes.
func (x *execution) rest(tty bool) (said []byte) {
	for len(said) < maxReason {
		_, more, err := x.next(tty)
		if err != nil {
			break
		}
		said = append(said, more...)
	}
	return said
}

// notRun returns the result of a command that the engine cannot run for the given reason. It derives the exit code, 126 or 127, from the
// text, since engines do not always tell the two apart.
func notRun(reason string) api.ExecEnd {
	if _, why, ok := strings.Cut(reason, "unable to start container process: "); ok {
		reason = strings.TrimSuffix(why, ": unknown")
	}
	end := api.ExecEnd{ExitCode: api.ExitCannotInvoke, Reason: engine.Readable(errors.New(reason))}
	if strings.Contains(reason, "exec: ") &&
		(strings.Contains(reason, "executable file not found") || strings.Contains(reason, "no such file or directory")) {
		end.ExitCode = api.ExitNoCommand
	}
	return end
}

// awaitEnd polls the engine until a command whose output has ended has exited, and returns its exit code. Most have exited already.
func (x *execution) awaitEnd(ctx context.Context) (api.ExecEnd, error) {
	backoff := timing.Backoff{Min: 5 * time.Millisecond, Max: execEndPoll}
	for try := 0; ; try++ {
		state, err := x.inspect(ctx)
		switch {
		case err != nil:
			return api.ExecEnd{}, err
		case x.neverRan(ctx, state):
			return notRun("the docker engine failed to run the command and gave no reason"), nil
		case !state.Running:
			return api.ExecEnd{ExitCode: state.ExitCode}, nil
		}
		if !timing.Sleep(ctx, backoff.At(try)) {
			return api.ExecEnd{}, ctx.Err()
		}
	}
}

// inspect returns the state of the command. It fails with runtime.ErrNotFound if the container is
// gone.
func (x *execution) inspect(ctx context.Context) (state container.ExecInspect, err error) {
	err = x.d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) (err error) {
		if x.id != "" {
			state, err = conn.ContainerExecInspect(ctx, x.id)
			return err
		}
		in, err := conn.ContainerInspect(ctx, x.container)
		if err == nil {
			state = container.ExecInspect{Running: in.State.Running, ExitCode: in.State.ExitCode, Pid: max(in.State.Pid, 1)} // it has run
		}
		return err
	})
	if cerrdefs.IsNotFound(err) {
		err = fmt.Errorf("the container exited before the command finished: %w", runtime.ErrNotFound)
	}
	return state, err
}
