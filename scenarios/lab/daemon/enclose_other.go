//go:build !linux

package daemon

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// Command returns a command that runs this program with args. Only Linux has process namespaces.
func Command(_ string, bound bool, args ...string) (*exec.Cmd, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(self, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: !bound}
	return cmd, nil
}

// Init fails: only Linux has process namespaces.
func Init(string, ...string) (int, error) { return 0, errors.New("process namespaces need Linux") }
