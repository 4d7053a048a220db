package docker

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestIsEmptyDir(t *testing.T) {
	dir := t.TempDir()
	testkit.Must(t, os.MkdirAll(filepath.Join(dir, "blank", "lost+found"), 0o755))
	testkit.Write(t, filepath.Join(dir, "file"), "")

	for name, want := range map[string]bool{".": false, "file": false, "blank": true, "blank/lost+found": true, "missing": true} {
		if got := isEmptyDir(filepath.Join(dir, name)); got != want {
			t.Errorf("%s: got %t, want %t", name, got, want)
		}
	}
}
