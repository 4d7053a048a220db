package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

const (
	beginPoll  = 20 * time.Millisecond
	clientWait = 5 * time.Minute // for the client of an attended task to come
)

// newAttendCommand is the first program in the container of an attended task. When the client has come, the agent makes a
// file, and the program of the task takes its place. A newer agent may run the copy of an older one, so this must not change.
func newAttendCommand() *cobra.Command {
	return &cobra.Command{
		Use:                "attend NAME PROGRAM [ARG...]",
		Short:              "Wait in a container for a client, and then run its program",
		Hidden:             true,
		DisableFlagParsing: true, // the words are for the program
		RunE: func(cmd *cobra.Command, words []string) error {
			if len(words) < 2 {
				return exit.Usagef("attend needs a name and a program")
			}
			self, err := os.Executable()
			if err != nil {
				return err
			}
			begin := filepath.Join(filepath.Dir(self), "begin-"+words[0])
			tick := time.NewTicker(beginPoll)
			defer tick.Stop()
			for late := time.After(clientWait); ; {
				if _, err := os.Stat(begin); err == nil {
					return replaceBy(words[1:])
				}
				select {
				case <-cmd.Context().Done():
					return nil
				case <-late:
					return nil
				case <-tick.C:
				}
			}
		},
	}
}

// replaceBy has a program take the place of this one. If it cannot, the exit code is that of docker run.
func replaceBy(words []string) error {
	path, err := exec.LookPath(words[0])
	if err == nil || errors.Is(err, exec.ErrDot) {
		err = syscall.Exec(path, words, os.Environ())
	}
	fmt.Fprintf(os.Stderr, "cannot run %q: %v\n", words[0], err)
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return exit.Status(api.ExitNoCommand)
	}
	return exit.Status(api.ExitCannotInvoke)
}
