package atomicfile_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/runtime/atomicfile"
	"github.com/exitae337/orchestergo/scenarios/testkit"
)

// onDisk writes a file, and returns what is on the disk where its content was.
func onDisk(t *testing.T, path, content string) func() string {
	t.Helper()
	testkit.Write(t, path, content)
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return func() string {
		b, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<20))
		if err != nil {
			t.Fatal(err)
		}
		return string(bytes.Trim(b, "\x00"))
	}
}

func TestOverwrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "job")
	old := onDisk(t, path, "hunter2, in a file that is longer than the next")
	for _, content := range []string{"new", "newer"} {
		if err := atomicfile.Overwrite(path, []byte(content)); err != nil {
			t.Fatalf("Overwrite: %v", err)
		}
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
	dir := t.TempDir()
	path, backup := filepath.Join(dir, "jobs"), filepath.Join(dir, "backup")
	if err := os.Mkdir(path, 0o700); err != nil {
		t.Fatal(err)
	}
	one, two := onDisk(t, filepath.Join(path, "one"), "hunter2"), onDisk(t, filepath.Join(path, "two"), "hunter2")
	if err := os.Link(filepath.Join(path, "two"), backup); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := atomicfile.Wipe(path); err != nil {
			t.Fatalf("Wipe: %v", err)
		}
	}
	if got := strings.Join(testkit.Names(t, dir), " "); got != "backup" {
		t.Errorf("the directory has %s, want only the backup", got)
	}
	if one() != "" || two() != "hunter2" {
		t.Errorf("the disk has %q of the file and %q of that with a backup, want zeros and the content", one(), two())
	}
}

func TestWipeTemporary(t *testing.T) {
	dir := t.TempDir()
	left := onDisk(t, filepath.Join(dir, ".new-123"), "hunter2")
	onDisk(t, filepath.Join(dir, "jobs"), "{}")
	if err := atomicfile.WipeTemporary(dir); err != nil {
		t.Fatalf("WipeTemporary: %v", err)
	}
	if got := strings.Join(testkit.Names(t, dir), " "); got != "jobs" || left() != "" {
		t.Errorf("the directory has %s, and the disk %q, want only the jobs", got, left())
	}
}
