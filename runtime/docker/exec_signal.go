package docker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/runtime"
)

const (
	hangupTime = time.Second     // for a command whose client is gone to end by itself
	killTime   = 5 * time.Second // for all of its processes to end when they are killed
)

// errNotHere is the error if the agent cannot see the processes of a container.
var errNotHere = errors.New("the agent cannot see its processes: it must run on the machine of the docker engine")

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

// leader returns the number of the command's first process, which leads a session. It is 0 if the
// command has ended.
func (x *execution) leader(ctx context.Context) (int, error) {
	state, err := x.inspect(ctx)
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

// inContainer reports whether a process is in the container of that ID. The engine may run elsewhere, or
// see other numbers than the agent, so its word is not enough to send a signal.
func inContainer(pid int, id string) bool {
	if pid <= 1 {
		return false
	}
	groups, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	return err == nil && strings.Contains(string(groups), id)
}

// hangUp ends all processes in the session of a command whose client is gone. If it cannot, the error
// is runtime.ErrLeftRunning.
func (x *execution) hangUp() error {
	ctx, cancel := context.WithTimeout(context.Background(), hangupTime+killTime)
	defer cancel()
	leader, err := x.leader(ctx)
	if err == nil && leader != 0 {
		err = x.endSession(ctx, leader)
	}
	if err != nil {
		return fmt.Errorf("%w in its container: %w", runtime.ErrLeftRunning, err)
	}
	return nil
}

// endSession asks the processes to end, and kills them after hangupTime.
func (x *execution) endSession(ctx context.Context, leader int) error {
	began := time.Now()
	for sent := unix.Signal(0); ; {
		next := unix.SIGHUP
		if time.Since(began) > hangupTime {
			next = unix.SIGKILL
		}
		left := x.session(leader)
		if len(left) == 0 {
			return nil
		}
		for _, pid := range left {
			if next == unix.SIGHUP && sent == next {
				break // once is enough
			}
			if err := unix.Kill(pid, next); err != nil && !errors.Is(err, unix.ESRCH) {
				return err
			}
		}
		sent = next
		select {
		case <-ctx.Done():
			return fmt.Errorf("%d processes do not end", len(left))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// session returns the processes of the container in the session of leader.
func (x *execution) session(leader int) (all []int) {
	stats, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is right
	for _, name := range stats {
		b, err := os.ReadFile(name)
		if err != nil {
			continue // it has just ended
		}
		text := string(b)
		f := strings.Fields(text[strings.LastIndexByte(text, ')')+1:]) // from the third field on, see proc_pid_stat(5)
		if len(f) < 4 || f[0] == "Z" || f[3] != strconv.Itoa(leader) {
			continue
		}
		if pid, err := strconv.Atoi(filepath.Base(filepath.Dir(name))); err == nil && inContainer(pid, x.container) {
			all = append(all, pid)
		}
	}
	return all
}
