package testkit

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// MemoryDir is like t.TempDir, but in memory if the machine has room there. It is for tests that sync files thousands of
// times, and do not depend on what a disk does with that.
func MemoryDir(t testing.TB) string {
	t.Helper()
	const memory, room = "/dev/shm", 2 << 30
	var st unix.Statfs_t
	if unix.Statfs(memory, &st) != nil || float64(st.Bavail)*float64(st.Bsize) < room {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp(memory, "orch-test-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}
