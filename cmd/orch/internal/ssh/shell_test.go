package ssh

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// shell returns a Shell whose ssh runs body after a banner, and a function that counts its logins.
func shell(t *testing.T, body string) (*Shell, func() int) {
	t.Helper()
	logins := fakeSSH(t, body)
	s := NewShell(Target{Host: "first"})
	t.Cleanup(s.Close)
	return s, logins
}

func TestScriptsShareOneLoginWithAnyShell(t *testing.T) {
	const word = "it's \"$HOME\" \\n \\\\ \\c %s !1 é\n\tmore\n"
	large := strings.Repeat("echo \x00\xff\n", 100_000)
	for _, name := range []string{"sh", "bash", "fish", "tcsh"} {
		t.Run(name, func(t *testing.T) {
			if _, err := exec.LookPath(name); err != nil {
				t.Skip(err)
			}
			t.Setenv("HOME", t.TempDir())
			s, logins := shell(t, "exec "+name+` -c "$remote"`)
			for _, c := range []struct{ script, stdin, stdout, stderr, err string }{
				{script: "cat; printf %s " + Quote(word), stdin: "in ", stdout: "in " + word},
				{script: "cat", stdin: large, stdout: large},
				{script: "echo no room >&2; exit 255", stdin: large, stderr: "no room", err: "no room (exit status 255)"},
				{script: "cat; echo careful >&2", stderr: "careful"},
			} {
				got, err := s.Run(t.Context(), c.script, []byte(c.stdin))
				said := ""
				if err != nil {
					said = err.Error()
				}
				if string(got.Stdout) != c.stdout || string(got.Stderr) != c.stderr || said != c.err {
					t.Errorf("%s: got %.80q, %q, %q; want %.80q, %q, %q", c.script, got.Stdout, got.Stderr, said, c.stdout, c.stderr, c.err)
				}
			}
			if got := logins(); got != 1 {
				t.Errorf("got %d logins, want 1", got)
			}
		})
	}
}

func TestShellLogsInAgain(t *testing.T) {
	s, logins := shell(t, `exec sh -c "$remote"`)
	for want := 1; want <= 2; want++ {
		if _, err := s.Run(t.Context(), "true", nil); err != nil || logins() != want {
			t.Fatalf("got %v after %d logins, want success after %d", err, logins(), want)
		}
		s.ssh.interrupt()
	}
}

func TestFailedLoginIsNotRepeatedAtOnce(t *testing.T) {
	s, logins := shell(t, `echo "Permission denied (publickey)." >&2; exit 255`)
	for _, want := range []int{1, 2} {
		for range 3 {
			_, err := s.Run(t.Context(), "true", nil)
			if !errors.Is(err, ErrConnection) || !strings.Contains(err.Error(), "Permission denied") {
				t.Errorf("got the error %v, want ErrConnection with the words of ssh", err)
			}
		}
		if got := logins(); got != want {
			t.Errorf("got %d logins, want %d", got, want)
		}
		s.login.failedAt = s.login.failedAt.Add(-loginPause)
	}
}

func TestRunEndsWithItsContext(t *testing.T) {
	s, _ := shell(t, `exec sh -c "$remote" 2>/dev/null`)
	gate := filepath.Join(t.TempDir(), "gate")
	if err := syscall.Mkfifo(gate, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		held, _ := os.OpenFile(gate, os.O_WRONLY, 0) // returns when the script runs
		t.Cleanup(func() { held.Close() })
		cancel()
	}()
	if _, err := s.Run(ctx, "cat "+Quote(gate), nil); !errors.Is(err, context.Canceled) {
		t.Errorf("got the error %v, want %v", err, context.Canceled)
	}
}
