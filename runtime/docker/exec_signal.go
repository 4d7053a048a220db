package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

const (
	hangupTime = time.Second     // how long a command whose client is gone may take to end after SIGHUP
	killTime   = 5 * time.Second // how long the processes of a command may take to end after SIGKILL

	processPoll = 20 * time.Millisecond // the pause between two polls of a command's processes
)

// errNotHere is the error if the agent cannot see the processes of a container.
var errNotHere = errors.New("the agent cannot see the command's processes: the agent must run on the same host as the docker engine")

// signalMain sends a user's signal to the main process of a container.
func (d *Driver) signalMain(ctx context.Context, id, signal string) error {
	err := d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		return conn.ContainerKill(ctx, id, signal)
	})
	switch {
	case cerrdefs.IsInvalidArgument(err):
		return api.Errorf(api.Invalid, "unknown signal %s", signal)
	case cerrdefs.IsConflict(err), cerrdefs.IsNotFound(err):
		return runtime.ErrNotFound
	}
	return err
}

// signal sends a signal such as "INT" to the process group of the command.
func (x *execution) signal(ctx context.Context, name string) error {
	if x.id == "" {
		return x.d.signal(ctx, x.container, "SIG"+name)
	}
	leader, err := x.leader(ctx)
	if err != nil || leader == 0 {
		return err
	}
	if err := unix.Kill(-leader, unix.SignalNum("SIG"+name)); err != nil && !errors.Is(err, unix.ESRCH) {
		return err
	}
	return nil
}

// leader returns the process ID of the command's first process, which leads a session. It returns 0 if the command has ended, and
// errNotHere if the agent cannot see that process.
func (x *execution) leader(ctx context.Context) (int, error) {
	state, err := x.inspect(ctx)
	// Docker 20.10 can pass on the first output of a command before it has noted the process ID.
	for end := time.Now().Add(engine.CallTime); err == nil && state.Running && state.Pid == 0 && time.Now().Before(end); {
		<-time.After(processPoll)
		state, err = x.inspect(ctx)
	}
	switch {
	case errors.Is(err, runtime.ErrNotFound), err == nil && !state.Running:
		return 0, nil
	case err != nil:
		return 0, err
	case !inContainer(state.Pid, x.container):
		return 0, errNotHere
	}
	return state.Pid, nil
}

// inContainer reports whether the process pid is in the cgroup of the container id. The engine may run on another machine or in another
// PID namespace, so a process ID from the engine must be checked before it gets a signal.
func inContainer(pid int, id string) bool {
	if pid <= 1 {
		return false
	}
	process, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	groups, _ := process.Cgroups() // the process may have just exited
	return slices.ContainsFunc(groups, func(group procfs.Cgroup) bool { return strings.Contains(group.Path, id) })
}

// hangUp ends all processes in the session of a command whose client is gone. If it cannot, the error
// is runtime.ErrLeftRunning.
func (x *execution) hangUp() error {
	leader, err := x.leader(context.Background()) // each call of the engine has its time limit
	if err == nil && leader != 0 {
		err = x.endSession(leader)
	}
	if err != nil {
		return fmt.Errorf("%w in its container: %w", runtime.ErrLeftRunning, err)
	}
	return nil
}

// endSession sends SIGHUP to the processes in the session of leader, and kills those that are left after hangupTime.
func (x *execution) endSession(leader int) error {
	left, err := x.signalSession(leader, unix.SIGHUP, 0)
	if err == nil && left > 0 {
		left, err = x.signalSession(leader, 0, hangupTime) // this signal does nothing
	}
	if err == nil && left > 0 {
		left, err = x.signalSession(leader, unix.SIGKILL, killTime)
	}
	if err == nil && left > 0 {
		err = fmt.Errorf("%d processes did not exit", left)
	}
	return err
}

// signalSession sends a signal to the processes in the session of leader again and again, until none is left or patience is over, and
// returns how many it found last. With patience 0 it sends the signal once. The time counts from the first signals to the start of a
// scan of the processes, since a scan can take long on a busy machine.
func (x *execution) signalSession(leader int, signal unix.Signal, patience time.Duration) (int, error) {
	var end time.Time
	for {
		looked, left := time.Now(), x.session(leader)
		for _, pid := range left {
			if err := unix.Kill(pid, signal); err != nil && !errors.Is(err, unix.ESRCH) {
				return 0, err
			}
		}
		if end.IsZero() {
			end = time.Now().Add(patience)
		}
		if len(left) == 0 || patience == 0 || looked.After(end) {
			return len(left), nil
		}
		<-time.After(processPoll)
	}
}

// session returns the processes of the container in the session of leader.
func (x *execution) session(leader int) (all []int) {
	processes, _ := procfs.AllProcs() // leader was found there
	for _, process := range processes {
		stat, err := process.Stat()
		if err == nil && stat.State != "Z" && stat.Session == leader && inContainer(process.PID, x.container) {
			all = append(all, process.PID)
		}
	}
	return all
}
