// Package ssh runs commands on other machines through the system's ssh, so that the user's keys, agent and configuration apply.
package ssh

import (
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"strconv"
	"strings"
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
		return Target{}, fmt.Errorf("invalid SSH address %.200q: %s (expected USER@HOST or USER@HOST:PORT)", s, why)
	}
	rest := strings.TrimSuffix(strings.TrimPrefix(s, Scheme), "/")
	if user, address, found := strings.CutLast(rest, "@"); found {
		t.User, rest = user, address
		if strings.Contains(t.User, ":") { // the error must not repeat the password
			return Target{}, errors.New("an SSH address must not contain a password; use a key, or let ssh prompt for the password")
		}
		if !isName(t.User, "@\\") {
			return fail("invalid user name")
		}
	}
	t.Host = rest
	if _, err := netip.ParseAddr(rest); err != nil && !strings.HasSuffix(rest, "]") {
		if host, digits, found := strings.CutLast(rest, ":"); found {
			t.Host, t.Port = host, digits
			if port, err := strconv.ParseUint(t.Port, 10, 16); err != nil || port == 0 {
				return fail("the port must be from 1 to 65535")
			}
		}
	}
	if strings.HasPrefix(t.Host, "[") && strings.HasSuffix(t.Host, "]") {
		t.Host = t.Host[1 : len(t.Host)-1]
	}
	if !isName(t.Host, ":%") {
		return fail("invalid host name")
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
//
// The script passes through the login shell. Fish and csh leave it as it is only if it is one line without ', \ and !.
func (t Target) args(script string, hasFallback bool) []string {
	// The shorter timeout lets one request get past several hosts that are down.
	timeout := "ConnectTimeout=15"
	if hasFallback {
		timeout = "ConnectTimeout=4"
	}

	args := []string{"-T", "-o", timeout, "-o", "ServerAliveInterval=10", "-o", "ServerAliveCountMax=3",
		"-o", "RemoteCommand=none", "-o", "ClearAllForwardings=yes"}
	if t.User != "" {
		args = append(args, "-l", t.User)
	}
	if t.Port != "" {
		args = append(args, "-p", t.Port)
	}
	return append(args, "--", t.Host, "sh -c "+Quote(script))
}

// explain returns the error of ssh together with the last lines of its standard error.
func explain(err error, stderr string) error {
	said := lastLines(stderr)
	var exit *exec.ExitError
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return fmt.Errorf("%w: ssh not found; install the OpenSSH client", ErrConnection)
	case errors.As(err, &exit) && exit.ExitCode() == 255 && said != "":
		return fmt.Errorf("%w: %s", ErrConnection, said)
	case exit == nil || exit.ExitCode() == 255 || !exit.Exited():
		return fmt.Errorf("%w: %w", ErrConnection, err)
	}
	return withLastLines(err, stderr)
}

// withLastLines returns the error of a script after the last lines of its standard error, if there are any.
func withLastLines(err error, stderr string) error {
	if said := lastLines(stderr); said != "" {
		return fmt.Errorf("%s (%w)", said, err)
	}
	return err
}

func lastLines(text string) string {
	lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
	return strings.Join(lines[max(0, len(lines)-3):], "; ")
}
