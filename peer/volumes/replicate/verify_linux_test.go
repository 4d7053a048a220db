package replicate_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
)

// rot changes a byte in the middle of each selected file below the parent directory of a volume.
func (n *node) rot(t *testing.T, volume string, selected func(path string, size int64) bool) {
	t.Helper()
	testkit.Must(t, filepath.Walk(filepath.Dir(n.At(volume)), func(path string, info fs.FileInfo, err error) error {
		if err != nil || !info.Mode().IsRegular() || info.Size() == 0 || !selected(path, info.Size()) {
			return err
		}
		b := []byte(testkit.Read(t, path))
		b[len(b)/2]++
		return os.WriteFile(path, b, 0o600)
	}))
}

func TestVerifiedCopyIsRepaired(t *testing.T) {
	const size = 300_001
	for name, tt := range map[string]struct {
		selected func(string, int64) bool
		want     string
	}{
		"a file":            {func(_ string, n int64) bool { return n == size }, "rows"},
		"the list of files": {func(path string, _ int64) bool { return strings.Contains(filepath.Base(path), "names") }, "."},
	} {
		t.Run(name, func(t *testing.T) {
			primary, b := newPair(t)
			if _, err := b.Verify(t.Context(), "db", nil); !errors.Is(err, replicate.ErrNoCopy) {
				t.Errorf("without a copy: got %v, want %v", err, replicate.ErrNoCopy)
			}
			primary.write(t, "db", "rows", strings.Repeat("x", size))
			primary.settle(t, b)
			b.rot(t, "db", tt.selected)
			if got, err := b.Verify(t.Context(), "db", nil); !slices.Equal(got, []string{tt.want}) || err != nil ||
				b.Check(t.Context(), "db") == nil {
				t.Fatalf("got %q, %v, want %q, and Check to fail", got, err, tt.want)
			}
			primary.settle(t, b)
			got, err := b.Verify(t.Context(), "db", nil)
			if err = errors.Join(err, b.Check(t.Context(), "db")); len(got) > 0 || err != nil {
				t.Errorf("after an update: got %q, %v, want no damage", got, err)
			}
			if at, err := b.Verified(t.Context(), "db"); at.IsZero() || err != nil {
				t.Errorf("it was verified at %v, %v, want a time", at, err)
			}
		})
	}
}

func TestVerifyTellsOfDamagedHistory(t *testing.T) {
	const size = 200_003
	primary, b := newPair(t)
	primary.write(t, "db", "deleted", strings.Repeat("x", size))
	primary.settle(t, b)
	testkit.Must(t, os.Remove(filepath.Join(primary.At("db"), "deleted")))
	primary.settle(t, b)
	before := b.LostHistory(t.Context(), "db")
	b.rot(t, "db", func(_ string, n int64) bool { return n == size })
	damaged, err := b.Verify(t.Context(), "db", nil)
	if after := b.LostHistory(t.Context(), "db"); len(damaged) > 0 || err != nil || before != "" ||
		!strings.Contains(after, "orch volume history db") {
		t.Errorf("got the files %q, %v, and of the history %q, then %q; want only the last", damaged, err, before, after)
	}
}
