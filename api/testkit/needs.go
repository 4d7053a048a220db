package testkit

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// Need skips the test if err, the result of trying something that the test needs, is not nil. Tests ask the system in this way, because
// the user ID proves nothing: root in a container lacks many capabilities. CI provides everything, and counts such a skip as a failure.
func Need(t testing.TB, what string, err error) {
	t.Helper()
	if err != nil {
		t.Skipf("needs %s: %v", what, err)
	}
}

// NeedPrograms skips the test unless the programs are installed.
func NeedPrograms(t testing.TB, programs ...string) {
	t.Helper()
	for _, program := range programs {
		_, err := exec.LookPath(program)
		Need(t, "the program "+program, err)
	}
}

// NeedOtherUsers skips the test unless it can give files to other users, and start their processes.
func NeedOtherUsers(t testing.TB) {
	t.Helper()
	const other = 54321

	path := filepath.Join(t.TempDir(), "probe")
	Write(t, path, "")
	Need(t, "CAP_CHOWN", os.Chown(path, other, other))

	cmd := exec.Command("/bin/sh", "-c", ":")
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: other, Gid: other}}
	Need(t, "CAP_SETUID and CAP_SETGID", cmd.Run())
}

// NeedHoles skips the test unless the file system of its temporary directories reports the holes of sparse files. Some, such as
// fuse-overlayfs, do not, and a test would have to read a terabyte of zeros.
func NeedHoles(t testing.TB) {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "probe"))
	Must(t, err)
	defer f.Close()
	Must(t, f.Truncate(1<<20))

	if _, err := f.Seek(0, unix.SEEK_DATA); !errors.Is(err, unix.ENXIO) {
		t.Skip("needs a file system that reports the holes of sparse files")
	}
}
