package dirsync_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
)

func checksums(t *testing.T, dir string) dirsync.Manifest {
	t.Helper()
	m, err := dirsync.Checksums(t.Context(), openRoot(t, dir), nil)
	testkit.Must(t, err)
	return m
}

// writeAt writes to a file, and creates it if necessary.
func writeAt(t testing.TB, name, content string, offset int64) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o600)
	testkit.Must(t, err)
	defer f.Close()
	_, err = f.WriteAt([]byte(content), offset)
	testkit.Must(t, err)
}

func TestChecksumsAgreeWithState(t *testing.T) {
	dir, rng := t.TempDir(), rand.New(rand.NewPCG(1, 0))
	for range 20 {
		for range 50 {
			dirtest.Mutate(dir, rng)
		}
		state, err := dirsync.Scan(openRoot(t, dir))
		testkit.Must(t, err)
		got := checksums(t, dir)
		if len(got) != len(state.Entries) {
			t.Fatalf("got %d names, want %d", len(got), len(state.Entries))
		}
		for name, e := range state.Entries {
			want := dirsync.Item{Entry: e}
			if e.ID != 0 {
				want.Sum = dirsync.FileSum(e.Size, state.Sums[e.ID])
			}
			if got[name] != want {
				t.Fatalf("%s: got %+v, want %+v", name, got[name], want)
			}
		}
	}
}

func TestChecksumIsOfContent(t *testing.T) {
	testkit.NeedHoles(t)
	dir := t.TempDir()
	for name, size := range map[string]int64{"empty": 0, "hole": 1<<20 + 5, "longer": 2<<20 + 5, "huge": 1 << 40} {
		testkit.Write(t, filepath.Join(dir, name), "")
		testkit.Must(t, os.Truncate(filepath.Join(dir, name), size))
	}
	testkit.Write(t, filepath.Join(dir, "zeros"), make([]byte, 1<<20+5))
	for name, offset := range map[string]int64{"early": 0, "late": 8 << 10} {
		writeAt(t, filepath.Join(dir, name), "x", offset)
		testkit.Must(t, os.Truncate(filepath.Join(dir, name), 1<<20))
	}
	m, seen := checksums(t, dir), map[uint64]string{0: "a file that was not read"}
	if got, want := m["hole"].Sum, m["zeros"].Sum; got != want {
		t.Errorf("sum of a hole: got %x, want that of zeros, %x", got, want)
	}
	for _, name := range []string{"empty", "hole", "longer", "huge", "early", "late"} {
		if other, ok := seen[m[name].Sum]; ok {
			t.Errorf("%s has the sum of %s", name, other)
		}
		seen[m[name].Sum] = name
	}
}

func TestNoChecksumOfWhatChanges(t *testing.T) {
	dir := t.TempDir()
	want := map[string]bool{"read": true, "skipped": false, "grows": false, "vanishes": false}
	for name := range want {
		testkit.Write(t, filepath.Join(dir, name), []byte("content"))
	}
	m, err := dirsync.Checksums(t.Context(), openRoot(t, dir), func(name string, size int64) bool {
		switch name {
		case "grows":
			writeAt(t, filepath.Join(dir, name), "more", size)
		case "vanishes":
			testkit.Must(t, os.Remove(filepath.Join(dir, name)))
		}
		return name != "skipped"
	})
	testkit.Must(t, err)
	for name, read := range want {
		if got := m[name]; got.Size != 7 || (got.Sum != 0) != read {
			t.Errorf("%s: got %+v, want 7 bytes, and a sum: %t", name, got, read)
		}
	}
}
