package daemon

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

// namespaces are those that enclose a lab.
const namespaces = syscall.CLONE_NEWPID | syscall.CLONE_NEWNS

// Command returns a command that runs this program again with args, for a lab with that driver. It gets a new PID namespace if the
// system allows that, except with Docker, where agents must see the processes of containers. If bound is set, the command exits when this
// process does, however that happens. Otherwise it gets a session of its own and keeps running.
func Command(driver string, bound bool, args ...string) (*exec.Cmd, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}

	enclosed := driver != "docker" && canEnclose(self)
	attr := &syscall.SysProcAttr{Setsid: !bound}
	switch {
	case bound && enclosed:
		attr.Pdeathsig = syscall.SIGKILL
	case bound:
		attr.Pdeathsig = syscall.SIGTERM // without a namespace, the command has to remove its lab itself
	}

	if enclosed {
		attr.Cloneflags = namespaces
		args = append([]string{InitCommand, self}, args...)
	}
	cmd := exec.Command(self, args...)
	cmd.SysProcAttr = attr
	return cmd, nil
}

// canEnclose reports whether [Init] works in new namespaces. Creating them is not enough: a security profile may still forbid the mounts.
func canEnclose(self string) bool {
	probe := exec.Command(self, InitCommand, "/bin/sh", "-c", ":")
	probe.SysProcAttr = &syscall.SysProcAttr{Cloneflags: namespaces}
	return probe.Run() == nil
}

// Init does the work of PID 1 in a new PID namespace. It mounts /proc, runs a program, passes SIGTERM on to it, and reaps orphaned
// processes until the program ends. It returns the program's exit code, with which the caller has to exit.
func Init(path string, args ...string) (int, error) {
	if os.Getpid() != 1 {
		return 0, errors.New("must run as PID 1 of a namespace")
	}
	if err := syscall.Mount("none", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
		return 0, fmt.Errorf("make mounts private: %w", err)
	}
	if err := syscall.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		return 0, fmt.Errorf("mount /proc: %w", err)
	}
	cmd := exec.Command(path, args...)
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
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
