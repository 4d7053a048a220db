package agent_test

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/agent"
)

func TestListenAddress(t *testing.T) {
	for _, c := range []struct{ in, want, words string }{
		{"127.0.0.1:7070", "127.0.0.1:7070", ""},
		{"http://localhost:7070/", "localhost:7070", ""},
		{":7070", ":7070", ""},
		{"0.0.0.0:7070", "0.0.0.0:7070", ""},
		{"[::1]:7070", "[::1]:7070", ""},
		{"unix:///run/../run/orch.sock", "unix:///run/orch.sock", ""},
		{"unix://run/orch.sock", "", "must be absolute"},
		{"unix://", "", "must be absolute"},
		{"192.0.2.77:7070", "", "192.0.2.77: not an address of this host"},
		{"[2001:db8::77]:7070", "", "not an address of this host"},
		{"n1:7070,n2:7070", "", "on only one address"},
		{"127.0.0.1", "", "expected HOST:PORT"},
		{"ssh://root@n1", "", "expected HOST:PORT"},
	} {
		got, err := agent.ParseAddress(c.in)
		if c.words == "" && (err != nil || got != c.want) {
			t.Errorf("%s: got %s, %v, want %s", c.in, got, err, c.want)
		}
		if c.words != "" && (err == nil || !strings.Contains(err.Error(), c.words)) {
			t.Errorf("%s: got %s, %v, want an error with %q", c.in, got, err, c.words)
		}
	}
}

func TestListenUnix(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "s")
	l, err := agent.ListenUnix(path)
	testkit.Must(t, err)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o660 {
		t.Errorf("the socket is %v, %v, want mode 660", info.Mode(), err)
	}
	wantError := func(path, words string) {
		t.Helper()
		if l, err := agent.ListenUnix(path); err == nil {
			_ = l.Close()
			t.Errorf("%s can be listened on, want %q", path, words)
		} else if !strings.Contains(err.Error(), words) {
			t.Errorf("%s: %v, want %q", path, err, words)
		}
	}
	wantError(path, "the socket is in use by another program (maybe an orch agent)")
	l.(*net.UnixListener).SetUnlinkOnClose(false) // as after kill -9
	testkit.Must(t, l.Close())
	l, err = agent.ListenUnix(path)
	if err != nil {
		t.Fatalf("after a dead one: %v", err)
	}
	testkit.Must(t, l.Close())
	if _, err := os.Lstat(path); err == nil {
		t.Error("the socket is there after it was closed")
	}

	file := filepath.Join(dir, "file")
	testkit.Write(t, file, "precious")
	wantError(file, "is not a socket")
	if b, err := os.ReadFile(file); err != nil || string(b) != "precious" {
		t.Errorf("the file is now %q, %v", b, err)
	}
	wantError(filepath.Join(dir, "none", "s"), "none does not exist")
	wantError(filepath.Join(file, "s"), "not a directory")
	open := filepath.Join(dir, "open")
	testkit.Must(t, os.Mkdir(open, 0o700))
	testkit.Must(t, os.Chmod(open, 0o777)) // whatever the umask
	wantError(filepath.Join(open, "s"), "is world-writable")
}

func TestOtherChoice(t *testing.T) {
	for _, c := range []struct{ other, note, want string }{
		{"100.64.0.3 (tailscale0)", "eth0, the default route", "tailscale0"},
		{"fd00::2 (eth0)", "eth0, the default route", "fd00::2"},
		{"10.0.0.5 (eth0)", "eth0.7, --advertise", "eth0"},
	} {
		if got := agent.OtherChoice(c.other, c.note); got != c.want {
			t.Errorf("%s beside %s: got %s, want %s", c.other, c.note, got, c.want)
		}
	}
}
