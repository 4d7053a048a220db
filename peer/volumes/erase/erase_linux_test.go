package erase_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
)

// volume returns a directory with the file data/below/file.
func volume(t *testing.T) *os.Root {
	t.Helper()
	root, err := os.OpenRoot(t.TempDir())
	testkit.Must(t, err)
	t.Cleanup(func() { root.Close() })
	testkit.Must(t, errors.Join(root.MkdirAll("data/below", 0o755), root.WriteFile("data/below/file", nil, 0o600)))
	return root
}

func TestTreeNeedsAReason(t *testing.T) {
	for _, tt := range []struct {
		why  erase.Reason
		want error
	}{{erase.Reason{}, erase.ErrNoReason}, {erase.Identical(1), erase.ErrNoReason}, {erase.Identical(0), nil}, {erase.UserRequested, nil}} {
		root := volume(t)
		err := erase.Tree(tt.why, root, "data")
		if _, gone := root.Stat("data/below/file"); !errors.Is(err, tt.want) || (gone != nil) != (tt.want == nil) {
			t.Errorf("for the reason %q: got %v, and the file says %v; want %v", tt.why, err, gone, tt.want)
		}
	}
}

func TestTreeStopsAtAMount(t *testing.T) {
	root, disk := volume(t), volume(t)
	testkit.Must(t, root.Mkdir("data/archive", 0o755))
	dirtest.Bind(t, disk.Name(), filepath.Join(root.Name(), "data/archive"))
	err := erase.Tree(erase.UserRequested, root, "data")
	_, beyond := disk.Stat("data/below/file")
	_, beside := root.Stat("data/below/file")
	if !errors.Is(err, erase.ErrMounted) || beyond != nil || beside != nil {
		t.Errorf("got %v, and the files say %v and %v; want %v, and that all stays", err, beyond, beside, erase.ErrMounted)
	}
}
