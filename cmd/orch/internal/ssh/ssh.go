// Package ssh runs commands on other machines through the system's ssh, so that the user's keys, agent and configuration apply.
package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode"
)

// Scheme begins an address that is reached through ssh.
const Scheme = "ssh://"

// ErrConnection is wrapped by the error of a command if ssh could not log in, or lost its connection. In the second case the command
// may have run, or may still run.
var ErrConnection = errors.New("ssh failed")

// A Target is a machine to log in to. Its empty fields are left to the configuration of ssh.
type Target struct {
	User string
	Host string // a name, an alias of the configuration, or an IP address without brackets
	Port string
}

// Parse parses [ssh://][USER@]HOST[:PORT]. An IPv6 address needs brackets only if a port follows.
func Parse(s string) (Target, error) {
	var t Target
	fail := func(why string) (Target, error) {
		return Target{}, fmt.Errorf("%.200q is not a machine for ssh: %s (write USER@HOST or USER@HOST:PORT)", s, why)
	}
	rest := strings.TrimSuffix(strings.TrimPrefix(s, Scheme), "/")
	if at := strings.LastIndex(rest, "@"); at >= 0 {
		t.User, rest = rest[:at], rest[at+1:]
		if strings.Contains(t.User, ":") { // the error must not repeat the password
			return Target{}, errors.New("an address for ssh cannot have a password: use a key, or let ssh ask")
		}
		if !isName(t.User, "@\\") {
			return fail("that is not the name of a user")
		}
	}
	t.Host = rest
	if _, err := netip.ParseAddr(rest); err != nil && !strings.HasSuffix(rest, "]") {
		if colon := strings.LastIndex(rest, ":"); colon >= 0 {
			t.Host, t.Port = rest[:colon], rest[colon+1:]
			if port, err := strconv.ParseUint(t.Port, 10, 16); err != nil || port == 0 {
				return fail("the port is not from 1 to 65535")
			}
		}
	}
	if strings.HasPrefix(t.Host, "[") && strings.HasSuffix(t.Host, "]") {
		t.Host = t.Host[1 : len(t.Host)-1]
	}
	if !isName(t.Host, ":%") {
		return fail("that is not the name of a host")
	}
	return t, nil
}

// isName reports whether s has only letters, digits, "._-" and the characters of also, and cannot be taken for an option.
func isName(s, also string) bool {
	return s != "" && s[0] != '-' && !strings.ContainsFunc(s, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._-"+also, r)
	})
}

// String returns t in the form that [Parse] reads, without the scheme.
func (t Target) String() string {
	s := t.Host
	if t.Port != "" {
		if strings.Contains(s, ":") {
			s = "[" + s + "]"
		}
		s += ":" + t.Port
	}
	if t.User != "" {
		s = t.User + "@" + s
	}
	return s
}

// Quote returns s as one word of a POSIX shell.
func Quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// AsRoot returns a script that runs script as root: as it is for root, and through sudo -n for other users.
func AsRoot(script string) string {
	return `s=` + Quote(script) + `; if [ "$(id -u)" = 0 ]; then exec sh -c "$s"; else exec sudo -n sh -c "$s"; fi`
}

// args returns the arguments with which ssh runs script in the POSIX shell of t. A machine that stops answering ends ssh within
// about half a minute.
func (t Target) args(script string) []string {
	args := []string{"-T", "-o", "ConnectTimeout=15", "-o", "ServerAliveInterval=10", "-o", "ServerAliveCountMax=3",
		"-o", "RemoteCommand=none", "-o", "ClearAllForwardings=yes"}
	if t.User != "" {
		args = append(args, "-l", t.User)
	}
	if t.Port != "" {
		args = append(args, "-p", t.Port)
	}
	return append(args, "--", t.Host, "sh -c "+Quote(script))
}

// Command returns the command that runs script in the POSIX shell of t. Every user of both machines can see the script, so secrets
// go by standard input. When ctx ends, ssh does; the script may go on.
func (t Target) Command(ctx context.Context, script string) *exec.Cmd {
	return endGently(exec.CommandContext(ctx, "ssh", t.args(script)...))
}

// endGently makes cmd end with SIGTERM, on which an ssh that asks for a password restores the terminal.
func endGently(cmd *exec.Cmd) *exec.Cmd {
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 2 * time.Second // a shared connection of ssh can keep the pipes open
	return cmd
}

// Output is what a script has printed.
type Output struct{ Stdout, Stderr []byte }

// Run runs script on t with stdin, which may be nil, and returns its output, also if it fails. The error has the last lines
// of its standard error. It wraps [ErrConnection], or else the *exec.ExitError of the script.
func (t Target) Run(ctx context.Context, script string, stdin io.Reader) (Output, error) {
	var stdout, stderr bytes.Buffer
	cmd := t.Command(ctx, script)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, &stdout, &stderr
	err := cmd.Run()
	out := Output{stdout.Bytes(), stderr.Bytes()}
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
		return out, nil
	}
	if ctx.Err() != nil {
		return out, ctx.Err()
	}
	return out, explain(err, stderr.String())
}

// explain returns the error of ssh together with the last lines of its standard error.
func explain(err error, stderr string) error {
	lines := strings.FieldsFunc(stderr, func(r rune) bool { return r == '\n' || r == '\r' })
	said := strings.Join(lines[max(0, len(lines)-3):], "; ")
	var exit *exec.ExitError
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return fmt.Errorf("%w: this machine has no ssh: install the client of OpenSSH", ErrConnection)
	case errors.As(err, &exit) && exit.ExitCode() == 255 && said != "":
		return fmt.Errorf("%w: %s", ErrConnection, said)
	case exit == nil || exit.ExitCode() == 255 || !exit.Exited():
		return fmt.Errorf("%w: %w", ErrConnection, err)
	case said == "":
		return err
	}
	return fmt.Errorf("%s (%w)", said, err)
}
