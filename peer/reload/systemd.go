package reload

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

const (
	// startLimit is how long a successor may take until it is the agent. Leases of tasks run out after 30 seconds, and the agent may
	// need time to start the node again.
	startLimit = 15 * time.Second
	// MeetLimit is how long a successor waits for the nodes with which its predecessor was connected. Those behind NAT call it only
	// when gossip has missed the predecessor, after about six seconds.
	MeetLimit = 10 * time.Second

	predecessorVariable = "RELOAD_PREDECESSOR" // gives a successor the process ID of the agent
	resultFD            = 3                    // of the pipe from a successor to Start
)

// ErrOtherCommand is the error of [Start] if the agent was started in a way that only systemd can repeat.
var ErrOtherCommand = errors.New(
	"the unit's ExecStart differs from the agent's command line: ExecStart has changed, or uses variables or a wrapper")

// Start starts a successor for the agent of a systemd unit, and returns nil when that is the agent. Otherwise it kills the successor.
// It has to run as ExecReload of the unit, whose environment, limits and log the successor inherits. DataDir returns the data directory
// of an agent with that command line, in which Start notes the outcome for [HasFailed].
func Start(ctx context.Context, unit string, dataDir func(args []string) string) error {
	pid := os.Getenv("MAINPID")
	if pid == "" || !IsSupervised() {
		return errors.New("this command must be run by systemd, in a unit with NotifyAccess=exec; to reload, run: systemctl reload orch")
	}
	args, err := commandLine(ctx, unit, pid)
	if err != nil {
		return err
	}
	if err := startSuccessor(ctx, pid, args); err != nil {
		return errors.Join(err, noteFailure(dataDir(args)))
	}
	_ = ForgetFailure(dataDir(args)) // the reload has worked, even if its alert stays
	return nil
}

// startSuccessor is Start for the agent with that process ID and command line.
func startSuccessor(ctx context.Context, pid string, args []string) error {
	result, theirs, err := os.Pipe()
	if err != nil {
		return err
	}
	defer result.Close()
	// The shell ends at once, which makes the successor a child of systemd. At a stop, that waits only for its own children.
	shell := exec.Command("/bin/sh", append([]string{"-c", `"$@" &`, "sh"}, args...)...)
	shell.Env = append(os.Environ(), predecessorVariable+"="+pid)
	shell.Stdout = os.Stdout
	shell.Stderr = os.Stderr
	shell.ExtraFiles = []*os.File{theirs}
	shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := errors.Join(shell.Run(), theirs.Close()); err != nil {
		return fmt.Errorf("cannot start the new agent: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = result.Close() })
	if _, err := result.Read(make([]byte, 1)); err == nil {
		return nil
	}
	_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) // it may have ended
	if ctx.Err() != nil {
		return errors.New("timed out waiting for the new agent; the old agent keeps running")
	}
	return errors.New("the new agent exited; the old agent keeps running")
}

// commandLine returns the arguments of the process pid, if the unit would start its agent with the same. systemd shows its own without
// quotes, so they cannot be used instead.
func commandLine(ctx context.Context, unit, pid string) ([]string, error) {
	line, err := os.ReadFile("/proc/" + pid + "/cmdline")
	if err != nil {
		return nil, fmt.Errorf("cannot read the command line of the agent: %w", err)
	}
	shown, err := exec.CommandContext(ctx, "systemctl", "show", "--property", "ExecStart", "--", unit).Output()
	if err != nil {
		return nil, fmt.Errorf("systemctl show %s: %w", unit, err)
	}
	args := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
	if !strings.Contains(string(shown), " argv[]="+strings.Join(args, " ")+" ; ") {
		return nil, ErrOtherCommand
	}
	return args, nil
}

// IsSupervised reports whether systemd runs this process, and listens to it.
func IsSupervised() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

// IsHostStopping reports whether systemd runs this process, and is shutting down or rebooting the
// host. It returns false if systemd does not answer in time; it is busy during a shutdown.
func IsHostStopping() bool {
	if !IsSupervised() {
		return false
	}

	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()

	// Newer versions of systemctl would report their own exit status to the agent's socket.
	query := exec.CommandContext(ctx, "systemctl", "is-system-running")
	query.Env = []string{}
	state, _ := query.Output() // the exit code is nonzero in every state but "running"
	return strings.TrimSpace(string(state)) == "stopping"
}

// Notify tells systemd of a state, such as "READY=1". See sd_notify(3).
func Notify(state string) error {
	c, err := net.Dial("unixgram", os.Getenv("NOTIFY_SOCKET")) // a leading @ means an abstract socket, as it does to systemd
	if err != nil {
		return err
	}
	defer c.Close()
	_ = c.SetWriteDeadline(time.Now().Add(10 * time.Second)) // it fails only if c is closed
	_, err = c.Write([]byte(state))
	return err
}
