package paths_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

// FuzzNotes checks that a damaged metadata file is no error, that one that was read is saved with the same meaning, and that no such file
// makes a user's own data count as Transferred.
func FuzzNotes(f *testing.F) {
	type note struct {
		Identity string
		Moments  []int64
	}
	types, value := testkit.Gob(f, note{"1:2:3", []int64{1, -1 << 63}})
	whole := slices.Concat(types, value)
	for _, b := range [][]byte{whole, whole[:len(whole)-1], types, {}, []byte("\n")} {
		f.Add(b)
	}
	data := filepath.Join(f.TempDir(), "_data")
	testkit.Must(f, os.Mkdir(data, 0o700))
	testkit.Must(f, os.WriteFile(filepath.Join(data, "file"), []byte("own"), 0o600))
	p, err := paths.Open(data)
	testkit.Must(f, err)
	defer p.Close()
	f.Fuzz(func(t *testing.T, file []byte) {
		for _, name := range []string{string(paths.PromotionFile), "orch-left"} {
			testkit.Must(t, p.WriteFile(p.Sibling(name), file, 0o600))
		}
		if got, err := p.Content(); err != nil || got != paths.Foreign {
			t.Errorf("Has = %v, %v, want %v", got, err, paths.Foreign)
		}
		var read, again note
		ok, err := p.LoadMeta(paths.PromotionFile, &read)
		testkit.Must(t, err)
		if !ok {
			return
		}
		testkit.Must(t, p.SaveMeta(paths.PromotionFile, read))
		if ok, err := p.LoadMeta(paths.PromotionFile, &again); !ok || err != nil || again.Identity != read.Identity ||
			!slices.Equal(again.Moments, read.Moments) {
			t.Errorf("saved and read again: got %+v, %v, %v, want %+v", again, ok, err, read)
		}
	})
}
