package console_test

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// Commands use the socket in a data directory only while an agent listens there, and nobody else can have replaced it.
func TestLocalAPI(t *testing.T) {
	above := t.TempDir()
	dir := filepath.Join(above, "d")
	socket := filepath.Join(dir, "orch-api.sock")
	check := func(when, want string) {
		t.Helper()
		if got := console.LocalAPI(dir); got != want {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}
	testkit.Must(t, os.Mkdir(dir, 0o700))
	check("without a socket", "")
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	testkit.Must(t, err)
	check("while an agent listens", "unix://"+socket)
	for _, open := range []string{dir, above} {
		testkit.Must(t, os.Chmod(open, 0o777))
		check("while all can change "+open, "")
		testkit.Must(t, os.Chmod(open, 0o700))
	}
	l.SetUnlinkOnClose(false)
	testkit.Must(t, l.Close())
	check("after the agent was killed", "")
}
