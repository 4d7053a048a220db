package snapshot_test

import (
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// mutatedTree returns a directory with all kinds of files, including names that the store uses itself.
func mutatedTree(t *testing.T) string {
	dir, rng := t.TempDir(), rand.New(rand.NewPCG(3, 4))
	for range 150 {
		dirtest.Mutate(dir, rng)
	}
	root := openRoot(t, dir)
	testkit.Must(t, errors.Join(root.MkdirAll("tree/parked", 0o750), root.WriteFile("tree/parked/x", []byte("x"), 0o640),
		root.Link("tree/parked/x", "-first"),
		root.WriteFile("sparse", []byte("x"), 0o600), os.Truncate(filepath.Join(dir, "sparse"), 4<<20), root.Chmod(".", 0o751)))
	_ = unix.Setxattr(dir, "user.a", []byte("root"), 0) // not on every file system
	return dir
}

func stat(t testing.TB, path ...string) *syscall.Stat_t {
	t.Helper()
	info, err := os.Lstat(filepath.Join(path...))
	testkit.Must(t, err)
	return info.Sys().(*syscall.Stat_t)
}

// dieAfter returns a function for Open that fails from a step on.
func dieAfter(steps int) func() error {
	return func() error {
		steps--
		if steps < 0 {
			return errKilled
		}
		return nil
	}
}

// TestAdopt interrupts Adopt at each step, and then expects a copy that shares the volume's inodes.
func TestAdopt(t *testing.T) {
	from, dir, at := mutatedTree(t), t.TempDir(), time.Unix(1000, 0).UTC()
	want, volume, root := describe(t, from), openRoot(t, from), openRoot(t, dir)
	for steps, err := 0, errKilled; err != nil; steps++ {
		if err = snapshot.Adopt(root, volume, at, dieAfter(steps)); err != nil && !errors.Is(err, errKilled) {
			t.Fatal(err)
		}
	}
	if got := describe(t, from); got != want {
		t.Fatalf("the volume has\n%s\nand had\n%s", got, want)
	}
	inode := stat(t, from, "sparse").Ino
	testkit.Must(t, volume.RemoveAll("tree")) // the node crashes while it removes the volume
	testkit.Must(t, snapshot.Adopt(root, volume, at, alive))
	if err := snapshot.Adopt(root, volume, at.Add(1), alive); err == nil {
		t.Error("Adopt has replaced a copy")
	}
	testkit.Must(t, os.RemoveAll(from))
	r := rigIn(t, dir)
	r.wantVerify()
	if got, err := snapshot.TimeOfStores([]*snapshot.Store{r.store}); err != nil || !got.Equal(at) {
		t.Errorf("the copy shows %v, %v; want %v", got, err, at)
	}
	testkit.Must(t, r.store.BuildTree())
	if got := describe(t, filepath.Join(dir, snapshot.Tree)); got != want {
		t.Errorf("the copy has\n%s\nwant\n%s", got, want)
	}
	if got := stat(t, dir, snapshot.Tree, "sparse").Ino; got != inode {
		t.Errorf("a file has the inode %d, want %d", got, inode)
	}
	corrupt(t, filepath.Join(dir, snapshot.Tree, "-first"), 0)
	r.wantVerify("-first", "tree/parked/x")
}

func TestExport(t *testing.T) {
	from, dir := mutatedTree(t), t.TempDir()
	want := dirtest.Describe(t, from)
	testkit.Must(t, snapshot.Adopt(openRoot(t, dir), openRoot(t, from), time.Unix(1000, 0), alive))
	r, all, some := rigIn(t, dir), t.TempDir(), t.TempDir()
	testkit.Must(t, r.store.Export(openRoot(t, all), nil))
	if got := dirtest.Describe(t, all); !maps.Equal(got, want) { // with the numbers of links
		t.Errorf("got %q, want %q", got, want)
	}
	if got := stat(t, all, "sparse").Blocks * 512; got > 1<<20 {
		t.Errorf("a sparse file takes %d bytes", got)
	}
	testkit.Must(t, r.store.Export(openRoot(t, some), func(name string) bool { return name == "tree/parked/x" }))
	wantSome := []string{".", "tree", "tree/parked", "tree/parked/x"}
	if got, want := slices.Sorted(maps.Keys(dirtest.Describe(t, some))), wantSome; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if err := r.store.Export(openRoot(t, some), nil); err == nil {
		t.Error("Export has written to a directory that is not empty")
	}
}
