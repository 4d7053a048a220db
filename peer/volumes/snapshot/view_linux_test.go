package snapshot_test

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// views has what views had when they were made, by their directories.
type views map[[2]string]string

// add makes views of both copies, which should show want.
func (v *views) add(t *testing.T, p *pair, want string) {
	t.Helper()
	var at [2]string
	for i, s := range p.stores {
		at[i] = t.TempDir()
		root, err := os.OpenRoot(at[i])
		testkit.Must(t, err)
		testkit.Must(t, errors.Join(s.View(root), root.Close()))
	}
	if *v == nil {
		*v = views{}
	}
	(*v)[at] = want
	v.check(t)
}

func (v views) check(t *testing.T) {
	t.Helper()
	for at, want := range v {
		if got := describe(t, filepath.Join(at[0], snapshot.Tree)) + describe(t, filepath.Join(at[1], snapshot.Tree)); got != want {
			t.Fatalf("a view has changed: it has\n%s\nand had\n%s", got, want)
		}
	}
}

// TestViewStandsStill has views of many snapshots at once. In the end the copies are promoted, and tasks write to the volumes.
func TestViewStandsStill(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	p, rng := newPair(t), rand.New(rand.NewPCG(1, 2))
	defer p.close()
	root, err := os.OpenRoot(t.TempDir())
	testkit.Must(t, err)
	defer root.Close()
	if err := p.stores[0].View(root); !errors.Is(err, snapshot.ErrIncomplete) {
		t.Errorf("a view of a copy that is not whole: %v", err)
	}
	var seen views
	for i := range 30 {
		for range 20 {
			dirtest.Mutate(p.at[rng.IntN(2)], rng)
		}
		testkit.Must(t, p.send(time.Unix(int64(i), 0)))
		seen.add(t, p, describe(t, p.at[0])+describe(t, p.at[1]))
	}
	for i, s := range p.stores {
		testkit.Must(t, errors.Join(s.BuildTree(), s.Detach()))
		for range 200 {
			dirtest.Mutate(filepath.Join(p.volumeCopy[i], snapshot.DetachedTree), rng)
		}
	}
	seen.check(t)
	if err := p.stores[0].View(root); !errors.Is(err, snapshot.ErrIncomplete) {
		t.Errorf("a view of a copy that tasks have taken: %v", err)
	}
}

// TestViewTakesNoRoom wants two views to share the files that did not change between them.
func TestViewTakesNoRoom(t *testing.T) {
	p := newPair(t)
	defer p.close()
	var photos, rows []os.FileInfo
	for i := range 2 {
		testkit.Must(t, errors.Join(os.WriteFile(filepath.Join(p.at[0], "photo"), []byte("same"), 0o600),
			os.WriteFile(filepath.Join(p.at[0], "rows"), []byte{byte(i)}, 0o600)))
		testkit.Must(t, os.Chtimes(filepath.Join(p.at[0], "photo"), time.Unix(1, 0), time.Unix(1, 0)))
		testkit.Must(t, p.send(time.Unix(int64(i), 0)))
		at := t.TempDir()
		root, err := os.OpenRoot(at)
		testkit.Must(t, err)
		testkit.Must(t, errors.Join(p.stores[0].View(root), root.Close()))
		photo, err := os.Stat(filepath.Join(at, snapshot.Tree, "photo"))
		testkit.Must(t, err)
		row, err := os.Stat(filepath.Join(at, snapshot.Tree, "rows"))
		testkit.Must(t, err)
		photos, rows = append(photos, photo), append(rows, row)
	}
	if !os.SameFile(photos[0], photos[1]) || os.SameFile(rows[0], rows[1]) {
		t.Errorf("the views share the photo: %v, and the rows, which have changed: %v",
			os.SameFile(photos[0], photos[1]), os.SameFile(rows[0], rows[1]))
	}
}
