package replica

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

// A probe that writes no data still notices a frozen and an aborted file system.
func TestTouchFindsFileSystemFaults(t *testing.T) {
	image, dir := filepath.Join(t.TempDir(), "disk"), t.TempDir()
	mount := exec.Command("sh", "-c", `truncate -s 32M "$0" && mkfs.ext4 -q "$0" && mount -o loop,errors=remount-ro "$0" "$1"`, image, dir)
	if out, err := mount.CombinedOutput(); err != nil {
		t.Skipf("cannot mount a file system: %v: %s", err, out)
	}
	t.Cleanup(func() { testkit.Must(t, exec.Command("umount", dir).Run()) })

	s := &Store{path: filepath.Join(dir, "table")}
	testkit.Must(t, os.WriteFile(s.path, make([]byte, os.Getpagesize()), 0o600))
	testkit.Must(t, s.touch())

	testkit.Must(t, exec.Command("fsfreeze", "--freeze", dir).Run())
	result := make(chan error, 1)
	go func() {
		result <- s.touch()
		close(result)
	}()
	select {
	case err := <-result:
		t.Errorf("got %v from a frozen file system, want the probe to wait", err)
	case <-time.After(200 * time.Millisecond):
	}
	testkit.Must(t, exec.Command("fsfreeze", "--unfreeze", dir).Run())
	testkit.Must(t, <-result)

	testkit.Must(t, exec.Command("mount", "-o", "remount,abort", dir).Run())
	if s.touch() == nil {
		t.Error("got no error from an aborted file system, want one")
	}
}
