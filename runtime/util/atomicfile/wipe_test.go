package atomicfile_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// onDisk writes a file, and returns what is on the disk where its content was.
func onDisk(t *testing.T, path, content string) func() string {
	t.Helper()
	testkit.Write(t, path, content)
	f, err := os.Open(path)
	testkit.Must(t, err)
	t.Cleanup(func() { f.Close() })
	return func() string {
		b, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<20))
		testkit.Must(t, err)
		return string(bytes.Trim(b, "\x00"))
	}
}

// needWiping skips the test on a file system such as NFS, where a removed file that is still open looks as if it had a backup.
func needWiping(t *testing.T) {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "probe"))
	testkit.Must(t, err)
	defer f.Close()
	testkit.Must(t, os.Remove(f.Name()))

	var disk syscall.Statfs_t
	var file syscall.Stat_t
	testkit.Must(t, syscall.Fstatfs(int(f.Fd()), &disk))
	testkit.Must(t, syscall.Fstat(int(f.Fd()), &file))
	const fuse = 0x65735546
	if file.Nlink > 0 && disk.Type != fuse {
		t.Skip("needs a file system on which a removed file has no links")
	}
}

func TestOverwrite(t *testing.T) {
	needWiping(t)
	path := filepath.Join(t.TempDir(), "job")
	old := onDisk(t, path, "hunter2, in a file that is longer than the next")
	for _, content := range []string{"new", "newer"} {
		testkit.Must(t, atomicfile.Overwrite(path, []byte(content)))
		if b, err := os.ReadFile(path); err != nil || string(b) != content {
			t.Errorf("the file has %q (%v), want %q", b, err, content)
		}
	}
	if got := old(); got != "" {
		t.Errorf("the disk still has %q", got)
	}
	if err := atomicfile.Overwrite(filepath.Join(filepath.Dir(path), "first"), nil); err != nil {
		t.Errorf("Overwrite without an old file: %v", err)
	}
}

// TestWipe has two files, and one more name for one of them, as backups make it.
func TestWipe(t *testing.T) {
	needWiping(t)
	dir := t.TempDir()
	path, backup := filepath.Join(dir, "jobs"), filepath.Join(dir, "backup")
	testkit.Must(t, os.Mkdir(path, 0o700))
	one, two := onDisk(t, filepath.Join(path, "one"), "hunter2"), onDisk(t, filepath.Join(path, "two"), "hunter2")
	testkit.Must(t, os.Link(filepath.Join(path, "two"), backup))
	for range 2 {
		testkit.Must(t, atomicfile.Wipe(path))
	}
	if got := strings.Join(testkit.Names(t, dir), " "); got != "backup" {
		t.Errorf("the directory has %s, want only the backup", got)
	}
	if one() != "" || two() != "hunter2" {
		t.Errorf("the disk has %q of the file and %q of that with a backup, want zeros and the content", one(), two())
	}
}

func TestWipeTemporary(t *testing.T) {
	needWiping(t)
	dir := t.TempDir()
	left := onDisk(t, filepath.Join(dir, ".new-123"), "hunter2")
	onDisk(t, filepath.Join(dir, "jobs"), "{}")
	testkit.Must(t, atomicfile.WipeTemporary(dir))
	if got := strings.Join(testkit.Names(t, dir), " "); got != "jobs" || left() != "" {
		t.Errorf("the directory has %s, and the disk %q, want only the jobs", got, left())
	}
}
