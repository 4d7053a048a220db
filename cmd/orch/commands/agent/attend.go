package agent

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

const (
	beginPoll  = 20 * time.Millisecond // how often orch attend checks for the file that tells it to begin
	clientWait = 5 * time.Minute       // how long it waits for a client to attach before it gives up
)

// NewAttendCommand returns the hidden command that is the entry point of the container of orch run -it. It delays the task's program
// until a client is attached: the agent then creates a file beside this binary, and the command replaces itself with the program. A
// newer agent may use the binary of an older one, so this protocol must not change.
func NewAttendCommand() *cobra.Command {
	return &cobra.Command{
		Use:                "attend NAME PROGRAM [ARG...]",
		Short:              "Wait in a container for a client, and then run its program",
		Hidden:             true,
		DisableFlagParsing: true, // the words are for the program
		RunE: func(cmd *cobra.Command, words []string) error {
			if len(words) < 2 {
				return exit.Usagef("expected a name and a program")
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

// replaceBy replaces this process with the program and arguments in words, as execvp does. If that fails, it returns the exit code
// that docker run would have: 127 if the program is not found, and otherwise 126.
func replaceBy(words []string) error {
	path, err := exec.LookPath(words[0])
	if err == nil || errors.Is(err, exec.ErrDot) {
		err = syscall.Exec(path, words, os.Environ())
	}
	output.ReportTo(os.Stderr).Notef("cannot run %q: %v", words[0], err)
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return exit.Status(api.ExitNoCommand)
	}
	return exit.Status(api.ExitCannotInvoke)
}
