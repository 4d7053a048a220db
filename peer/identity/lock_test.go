package identity_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/identity"
)

// A container's labels can name any file as the lock of its agent. Only a regular file is opened,
// as others could block or have side effects.
func TestLockFree(t *testing.T) {
	agent := openDir(t, t.TempDir())
	dir := t.TempDir()
	free, fifo := filepath.Join(dir, "lock"), filepath.Join(dir, "fifo")
	testkit.Write(t, free, "")
	testkit.Must(t, syscall.Mkfifo(fifo, 0o600))
	// While it has a writer, opening the FIFO for reading does not block.
	writer, err := os.OpenFile(fifo, os.O_RDWR, 0)
	testkit.Must(t, err)
	defer writer.Close()
	for _, c := range []struct {
		name, path string
		want       bool
	}{
		{"held by an agent", agent.LockPath(), false},
		{"of a dead agent", free, true},
		{"removed with its directory", filepath.Join(dir, "gone", "lock"), true},
		{"a FIFO", fifo, false},
		{"a directory", dir, false},
		{"a device", os.DevNull, false},
		{"a relative path", "gone/lock", false},
		{"none", "", false},
	} {
		if got := identity.LockFree(c.path); got != c.want {
			t.Errorf("%s: free = %t, want %t", c.name, got, c.want)
		}
	}
}
