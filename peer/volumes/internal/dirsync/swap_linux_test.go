package dirsync_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
)

func TestSwapByRenames(t *testing.T) {
	top := t.TempDir()
	for _, dir := range []string{"data", "part/tree"} {
		testkit.Must(t, os.MkdirAll(filepath.Join(top, dir), 0o755))
	}
	testkit.Write(t, filepath.Join(top, "part/tree/file"), "content")
	want := []string{".", "data", "data/file", "part", "part/tree"}
	for other, ok := range []bool{true, false} { // a swap that fails leaves all as it was
		err := dirsync.SwapByRenames(openRoot(t, top), []string{"part/tree", "part/missing"}[other], "data")
		if got := slices.Sorted(maps.Keys(dirtest.Describe(t, top))); !slices.Equal(got, want) || (err == nil) != ok {
			t.Errorf("got %q, %v, want %q, and success: %t", got, err, want, ok)
		}
	}
}

// A swap by renames is interrupted after each of its steps. Then either directory is recovered, perhaps after an engine has recreated the
// missing one.
func TestCrashInSwap(t *testing.T) {
	for done, want := range []string{"ab", "ab", "ab", "ab", "ba", "ba"} {
		for variant := range 4 {
			top := t.TempDir()
			dirs := []string{filepath.Join(top, "one/_data"), filepath.Join(top, "other/_data")}
			for i, dir := range dirs {
				testkit.Must(t, os.MkdirAll(dir, 0o755))
				testkit.Write(t, filepath.Join(dir, "file"), "ab"[i:i+1])
			}
			for _, step := range dirsync.SwapSteps(dirs[0], dirs[1])[:done] {
				testkit.Must(t, step())
			}
			if variant >= 2 {
				testkit.Must(t, os.MkdirAll(dirs[0], 0o755))
				testkit.Must(t, os.MkdirAll(dirs[1], 0o755))
			}
			testkit.Must(t, dirsync.RecoverSwap(dirs[variant%2]))
			got := ""
			for _, dir := range dirs {
				b, err := os.ReadFile(filepath.Join(dir, "file"))
				testkit.Must(t, err)
				got += string(b)
			}
			testkit.Must(t, dirsync.RecoverSwap(dirs[1-variant%2]))
			if names := dirtest.Describe(t, top); got != want || len(names) != 7 {
				t.Errorf("after %d steps, variant %d: got %q and %d names, want %q and 7", done, variant, got, len(names), want)
			}
		}
	}
}

// Both names have got data after the crash, so the directory under the temporary name cannot be restored to either.
func TestRecoveryOfSwapDeletesNothing(t *testing.T) {
	top := t.TempDir()
	a, b := filepath.Join(top, "a"), filepath.Join(top, "b")
	fill := func(dir, content string) {
		testkit.Must(t, os.Mkdir(dir, 0o755))
		testkit.Write(t, filepath.Join(dir, "file"), content)
	}
	fill(a, "a")
	fill(b, "b")
	for _, step := range dirsync.SwapSteps(a, b)[:3] {
		testkit.Must(t, step())
	}
	fill(b, "new")
	err := dirsync.RecoverSwap(b)
	if kept, _ := os.ReadFile(filepath.Join(top, ".b.orch-swapped/file")); err == nil || string(kept) != "b" {
		t.Errorf("got %v and the earlier data %q, want an error and %q", err, kept, "b")
	}
}
