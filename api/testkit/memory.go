package testkit

import (
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// MemoryDir is like t.TempDir, but in memory if the machine has room there. It is for tests that sync files thousands of
// times, and do not depend on what a disk does with that. The directory is removed even if the process panics, times out
// or is killed, since it would take up memory until the next boot.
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
	list, err := removeAtExit()
	Must(t, err)
	_, err = io.WriteString(list, dir+"\x00")
	Must(t, err)
	return dir
}

// removeAtExit returns a pipe to a process that removes the paths in it once this process has ended: sort writes nothing
// before its input ends. There is only one, since a fork holds the locks of all open data directories for a moment.
var removeAtExit = sync.OnceValues(func() (io.Writer, error) {
	cmd := exec.Command("/bin/sh", "-c", "sort -z | xargs -0 rm -rf --")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that it outlives Ctrl-C
	list, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	return list, cmd.Start()
})
