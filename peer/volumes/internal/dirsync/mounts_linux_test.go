package dirsync_test

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
)

func openRoot(t testing.TB, dir string) *os.Root {
	t.Helper()
	root, err := os.OpenRoot(dir)
	testkit.Must(t, err)
	t.Cleanup(func() { _ = root.Close() })
	return root
}

// The mounts are of the file system that the tree is on, so that no device number gives them away.
func TestNothingCrossesAMount(t *testing.T) {
	p, other := newPair(t), t.TempDir()
	testkit.Must(t, os.MkdirAll(filepath.Join(p.at, "a/archive"), 0o755))
	for _, name := range []string{filepath.Join(p.at, "own"), filepath.Join(p.at, "single"), filepath.Join(other, "photo")} {
		testkit.Write(t, name, []byte(name))
	}
	dirtest.Bind(t, other, filepath.Join(p.at, "a/archive"))
	dirtest.Bind(t, filepath.Join(other, "photo"), filepath.Join(p.at, "single"))
	root, want := openRoot(t, p.at), []string{".", "a", "a/archive", "own"}

	p.round(true)
	if got := slices.Sorted(maps.Keys(dirtest.Describe(t, filepath.Join(p.targetDir, dirsync.Dir)))); !slices.Equal(got, want) {
		t.Errorf("names of the copy: got %q, want %q", got, want)
	}
	if got := slices.Sorted(maps.Keys(checksums(t, p.at))); !slices.Equal(got, want) {
		t.Errorf("names with checksums: got %q, want %q", got, want)
	}
	before, err := dirsync.Fingerprint(root)
	testkit.Must(t, err)
	testkit.Write(t, filepath.Join(other, "photo"), []byte("changed"))
	testkit.Write(t, filepath.Join(other, "new"), "")
	if got, err := dirsync.Fingerprint(root); got != before || err != nil {
		t.Errorf("mark after changes beyond the mounts: got %s, %v, want %s", got, err, before)
	}
}

// The root of a tree is a mount point, and covers another one, which the kernel still lists.
func TestCoveredMountHidesNothing(t *testing.T) {
	p, disk := newPair(t), t.TempDir()
	for _, dir := range []string{p.at, disk} {
		testkit.Must(t, os.Mkdir(filepath.Join(dir, "a"), 0o755))
	}
	testkit.Write(t, filepath.Join(disk, "a/file"), []byte("content"))
	dirtest.Bind(t, t.TempDir(), filepath.Join(p.at, "a"))
	dirtest.Bind(t, disk, p.at)
	p.connect()
	p.round(true)
	p.equal()
}

// Each subvolume counts its inodes from the same number.
func TestSubvolumes(t *testing.T) {
	disk := dirtest.Disk(t, "mkfs.btrfs", "-q")
	for _, name := range []string{"one", "two", "two/inner"} {
		testkit.Must(t, exec.CommandContext(t.Context(), "btrfs", "subvolume", "create", filepath.Join(disk, name)).Run())
		testkit.Write(t, filepath.Join(disk, name, "file"), name)
	}
	p, s := newPairAt(t, disk), newStore(t)
	s.fill(disk)
	s.equal(disk)
	p.watched(quietly, func() { writeAt(t, filepath.Join(disk, "two/file"), "new", 0) })
	p.equal()
}
