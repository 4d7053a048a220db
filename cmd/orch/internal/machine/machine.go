// Package machine is what orch install, orch upgrade and orch uninstall share. It runs scripts as root on a [Machine], reads the
// [Facts] from which these commands decide, asks the agent there, and sends a [Program].
//
// A machine needs only a POSIX shell and the usual tools. Its agent is asked through the orch that is installed there, with commands
// that every release has.
package machine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/ssh"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A Machine is a host that is reached through ssh, or the one on which this program runs.
type Machine struct {
	Facts // only Name is set before [Machine.Inspect]

	target ssh.Target
	shell  *ssh.Shell // nil for this machine
	log    *Log
}

// A Log prints the progress of several machines, one whole line at a time. It is safe for concurrent use.
type Log struct{ output.Reporter }

// NewLog returns a log that passes its messages to report.
func NewLog(report output.Reporter) *Log {
	var mu sync.Mutex
	return &Log{func(m output.Message) {
		mu.Lock()
		defer mu.Unlock()
		report(m)
	}}
}

// Unchanged says that the checks have stopped a command before its first change, and returns their error err.
func (l *Log) Unchanged(err error) error {
	l.Notef("nothing was changed")
	return err
}

// Here is the name of the machine on which this program runs.
const Here = "this host"

// Local returns the machine on which this program runs.
func Local(log *Log) *Machine { return &Machine{Name: Here, log: log} }

// SomeMachines is a [cobra.PositionalArgs] that requires at least one argument.
func SomeMachines(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return exit.Usagef("at least one host is required: %s root@HOST...", cmd.CommandPath())
	}
	return nil
}

// Parse returns the machines that the arguments of a command name, in their order. The error is a usage error. Each machine
// keeps one connection from its first script until it is closed.
func Parse(args []string, log *Log) ([]*Machine, error) {
	var all []*Machine
	seen := map[ssh.Target]bool{}
	for _, arg := range args {
		t, err := ssh.Parse(arg)
		if err != nil {
			return nil, exit.Usagef("%v", err)
		}
		if seen[t] {
			return nil, exit.Usagef("%s is given twice", t)
		}
		seen[t] = true
		all = append(all, &Machine{Name: t.String(), target: t, shell: ssh.NewShell(t), log: log})
	}
	return all, nil
}

// Close ends the connection to m, if there is one.
func (m *Machine) Close() {
	if m.shell != nil {
		m.shell.Close()
	}
}

// CloseAll closes all machines.
func CloseAll(all []*Machine) {
	var closing sync.WaitGroup
	for _, m := range all {
		closing.Go(m.Close)
	}
	closing.Wait()
}

// Notef prints a line of progress after the name of m.
func (m *Machine) Notef(format string, args ...any) {
	m.log.Notef("%s: %s", m.Name, fmt.Sprintf(format, args...))
}

// Warnf prints a warning after the name of m.
func (m *Machine) Warnf(format string, args ...any) {
	m.Notef("%s", output.Message{Level: output.Warning, Text: fmt.Sprintf(format, args...)})
}

// prelude makes a script independent of the user's settings.
const prelude = `export LC_ALL=C PATH="$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/snap/bin"
unset ORCH_API ORCH_TOKEN ORCH_TOKEN_FILE ORCH_DATA_DIR
umask 022
`

// Run runs script as root with stdin, which may be nil, and returns its standard output. Every user of the machine can see the
// script, so secrets go by standard input. The error has the last lines of standard error. If it wraps [ssh.ErrConnection], the
// script may have run, or may still run.
func (m *Machine) Run(ctx context.Context, script string, stdin []byte) ([]byte, error) {
	out, err := m.runAsUser(ctx, asRoot(script), stdin)
	return out.Stdout, err
}

func asRoot(script string) string { return ssh.AsRoot(prelude + script) }

// runAsUser is like Run for a script of the user who logs in.
func (m *Machine) runAsUser(ctx context.Context, script string, stdin []byte) (ssh.Output, error) {
	if m.shell != nil {
		return m.shell.Run(ctx, script, stdin)
	}
	stdout, err := runHere(ctx, script, stdin)
	return ssh.Output{Stdout: stdout}, err
}

func runHere(ctx context.Context, script string, stdin []byte) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "sh", "-c", script)
	cmd.Stdin = bytes.NewReader(stdin)
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	var failed *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return out, ctx.Err()
	case errors.As(err, &failed) && len(failed.Stderr) > 0:
		return out, fmt.Errorf("%s (%w)", strings.ReplaceAll(strings.TrimSpace(string(failed.Stderr)), "\n", "; "), err)
	}
	return out, err
}

// Refuse returns the error of a check that the machine with that name has failed. Its exit code is [exit.Refused].
func Refuse(name, hint, format string, args ...any) error {
	return api.Errorf(api.Stale, "%s: %s", name, fmt.Sprintf(format, args...)).WithHint("%s", hint)
}

// Fail returns the error of a step, with the name of m and the hint. If ssh has failed, its exit code is [exit.Unreachable], and
// the hint is about that. The error of a context that was cancelled is returned as it is.
func (m *Machine) Fail(err error, hint string) error {
	code := api.Internal
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, ssh.ErrConnection):
		code = api.NotReady
		hint = "check that ssh " + m.login() + " works, then run the command again to resume"
	}
	return api.Errorf(code, "%s: %v", m.Name, err).WithHint("%s", hint)
}

// login returns the arguments with which a person reaches m by ssh.
func (m *Machine) login() string {
	if m.target.Port != "" {
		return ssh.Scheme + m.Name
	}
	return m.Name
}

// Each calls do for all machines at once, and returns their errors in the order of the machines, as a [console.ErrorList].
func Each(all []*Machine, do func(*Machine) error) error {
	const atOnce = 8 // sshd refuses connections if more than ten have not logged in, and a jump host sees all of them
	errs, turns := make([]error, len(all)), make(chan struct{}, atOnce)
	var running sync.WaitGroup
	for i, m := range all {
		turns <- struct{}{}
		running.Go(func() {
			errs[i] = do(m)
			<-turns
		})
	}
	running.Wait()
	var list console.ErrorList
	for _, err := range errs {
		list = append(list, console.ErrorsIn(err)...)
	}
	return list.OrNil()
}

// Retry calls try, with pauses, until it returns nil or limit has passed, and returns its last error. It returns the error of ctx
// when that ends.
func Retry(ctx context.Context, limit time.Duration, try func() error) error {
	const pause = 300 * time.Millisecond
	for end := time.Now().Add(limit); ; {
		err := try()
		if err == nil || time.Now().After(end) {
			return err
		}
		if !timing.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
}

// Assign returns lines of shell that set variables. The arguments are names and values in turn.
func Assign(pairs ...string) string {
	var b strings.Builder
	for i := 0; i+1 < len(pairs); i += 2 {
		b.WriteString(pairs[i] + "=" + ssh.Quote(pairs[i+1]) + "\n")
	}
	return b.String()
}
