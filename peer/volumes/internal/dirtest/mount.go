//go:build linux

package dirtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
)

// Bind bind-mounts the file or directory from on the path at until the test ends. It skips the test if this process may not mount.
func Bind(t testing.TB, from, at string) {
	t.Helper()
	if err := unix.Mount(from, at, "", unix.MS_BIND, ""); err != nil {
		t.Skipf("nothing can be mounted: %v", err)
	}
	t.Cleanup(func() { testkit.Must(t, unix.Unmount(at, unix.MNT_DETACH)) })
}

// Disk creates a file system of 256 MiB in a file with the command mkfs, mounts it, and returns the mount point. It skips the test if
// either fails.
func Disk(t testing.TB, mkfs ...string) string {
	t.Helper()
	image := filepath.Join(t.TempDir(), "image")
	dir := t.TempDir()
	testkit.Write(t, image, "")
	testkit.Must(t, os.Truncate(image, 256<<20))
	for _, command := range [][]string{append(mkfs, image), {"mount", "-o", "loop", image, dir}} {
		if out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Skipf("%s: %v: %s", command[0], err, out)
		}
	}
	t.Cleanup(func() { testkit.Must(t, unix.Unmount(dir, unix.MNT_DETACH)) }) // which frees the loop device
	return dir
}
