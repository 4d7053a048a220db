package migrate

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

func TestFailedSeedingClosesTarget(t *testing.T) {
	data := filepath.Join(t.TempDir(), "_data")
	testkit.Must(t, os.Mkdir(data, 0o700))
	parent, err := paths.Open(data)
	testkit.Must(t, err)
	defer parent.Close()
	testkit.Must(t, os.Remove(data))

	r := &receiver{parent: parent}
	dir := parent.Sibling(paths.PartialDir)
	if err := r.createPartial(dir); !isNotExist(err) {
		t.Fatalf("got %v, want %v", err, fs.ErrNotExist)
	}

	// Closing a target removes everything but its tree.
	got, err := fs.Glob(parent.FS(), filepath.Join(dir, "*"))
	testkit.Must(t, err)
	if want := []string{filepath.Join(dir, dirsync.Dir)}; !slices.Equal(got, want) {
		t.Errorf("got directories %v, want %v", got, want)
	}
}
