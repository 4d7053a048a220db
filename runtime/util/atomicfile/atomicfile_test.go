package atomicfile_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

func TestSave(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "secret")
	testkit.Must(t, os.WriteFile(path, []byte("old, and longer than the new one"), 0o644))
	before, err := os.Open(path)
	testkit.Must(t, err)
	defer before.Close()
	testkit.Must(t, atomicfile.Save(path, []byte("new")))
	if b, err := os.ReadFile(path); err != nil || string(b) != "new" {
		t.Errorf("the file has %q (%v), want the new content", b, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
		t.Errorf("the file is %v (%v), want that only its owner can read it", info.Mode(), err)
	}
	b := make([]byte, 3)
	if _, err := before.Read(b); err != nil || string(b) != "old" {
		t.Errorf("who had opened the file before reads %q (%v), want the old content", b, err)
	}
	if got := strings.Join(testkit.Names(t, dir), " "); got != "secret" {
		t.Errorf("the directory has %s, want only the file", got)
	}
}

// TestSaveFails replaces a directory, which cannot be done.
func TestSaveFails(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "taken")
	testkit.Must(t, os.MkdirAll(filepath.Join(path, "full"), 0o700))
	if err := atomicfile.Save(path, []byte("new")); err == nil {
		t.Error("Save has replaced a directory")
	}
	if got := strings.Join(testkit.Names(t, dir), " "); got != "taken" {
		t.Errorf("the directory has %s, want nothing left behind", got)
	}
	if err := atomicfile.Save(filepath.Join(dir, "missing", "file"), nil); err == nil || !os.IsNotExist(err) {
		t.Errorf("Save in a directory that does not exist: %v, want %v", err, fs.ErrNotExist)
	}
}
