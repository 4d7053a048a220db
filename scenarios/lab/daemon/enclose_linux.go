package daemon

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

// Command returns a command that runs this program with args, in a process namespace of its own if this
// process may make one. If bound, it ends with this process, however that ends. Else it goes on.
func Command(bound bool, args ...string) (*exec.Cmd, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	attr := &syscall.SysProcAttr{Setsid: !bound}
	if bound {
		attr.Pdeathsig = syscall.SIGKILL
	}
	if os.Geteuid() == 0 {
		attr.Cloneflags = syscall.CLONE_NEWPID | syscall.CLONE_NEWNS
		args = append([]string{InitCommand, self}, args...)
	}
	cmd := exec.Command(self, args...)
	cmd.SysProcAttr = attr
	return cmd, nil
}

// Init is the first process of a namespace. It runs a program, and reaps all processes that lose their
// parent meanwhile. It returns the program's exit code; then the caller has to end.
func Init(path string, args ...string) (int, error) {
	if os.Getpid() != 1 {
		return 0, errors.New("only the first process of a namespace does this")
	}
	if err := syscall.Mount("none", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
		return 0, fmt.Errorf("leave the mounts of this machine alone: %w", err)
	}
	if err := syscall.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		return 0, fmt.Errorf("mount /proc: %w", err)
	}
	cmd := exec.Command(path, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	go func() {
		for s := range signals {
			if s == syscall.SIGTERM { // a terminal sends SIGINT to the program, too
				_ = cmd.Process.Signal(s) // it fails if the program has just ended
			}
		}
	}()
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, 0, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return 0, err
		case pid == cmd.Process.Pid && status.Signaled():
			return 128 + int(status.Signal()), nil
		case pid == cmd.Process.Pid && status.Exited():
			return status.ExitStatus(), nil
		}
	}
}
