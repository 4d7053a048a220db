package dirsync_test

import (
	"bytes"
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
)

// store is a minimal target for NewStoreSource: it has each file once, by ID.
type store struct {
	*testing.T
	dir   string
	names map[string]dirsync.Entry
	ids   *dirsync.IDMap
	sent  int64
}

func newStore(t *testing.T) *store { return &store{T: t, dir: t.TempDir()} }

// connect returns a source of a tree for the store.
func (s *store) connect(dir string) *dirsync.Source {
	has, err := dirsync.ScanSparse(openRoot(s, s.dir))
	testkit.Must(s, err)
	source := dirsync.NewStoreSource(openRoot(s, dir), has)
	s.ids, s.sent = source.Match(s.names), 0
	return source
}

func (s *store) apply(step dirsync.Step) error {
	name := filepath.Join(s.dir, s.ids.Step(step).Name)
	s.sent += step.Len()
	switch step.Do {
	case dirsync.Create:
		return os.WriteFile(name, nil, 0o600)
	case dirsync.Remove:
		return os.Remove(name)
	case dirsync.Resize:
		return os.Truncate(name, step.Entry.Size)
	default:
		writeAt(s, name, string(step.Data), step.Offset)
		return nil
	}
}

// fill syncs a tree to the store.
func (s *store) fill(dir string) {
	source := s.connect(dir)
	_, err := source.Round(true, s.apply)
	testkit.Must(s, err)
	s.names = s.ids.Names(source.Names())
}

// equal fails the test unless the store has the names and contents of a tree, and no other files.
func (s *store) equal(dir string) {
	s.Helper()
	want, files, ids := checksums(s.T, dir), checksums(s.T, s.dir), map[uint64]uint64{}
	for name, item := range want {
		got := dirsync.Item{Entry: s.names[name]}
		if got.ID != 0 {
			got.Sum, ids[item.ID] = files[strconv.FormatUint(got.ID, 10)].Sum, got.ID
			got.ID = item.ID
		}
		if got != item {
			s.Errorf("%s: got %+v, want %+v", name, got, item)
		}
	}
	if len(s.names) != len(want) || len(files)-1 != len(ids) {
		s.Errorf("got %d names and %d files, want %d and %d", len(s.names), len(files)-1, len(want), len(ids))
	}
}

// renumber gives the files of the store other IDs, many of which are inode numbers of other files of a tree.
func (s *store) renumber(dir string, rng *rand.Rand) {
	pool := []uint64{1, 2, 1 << 63}
	for _, item := range checksums(s.T, dir) {
		pool = append(pool, max(item.ID, 1), item.ID+1) // new files get such numbers
	}
	before, ids, taken := s.dir, map[uint64]uint64{0: 0}, map[uint64]bool{}
	s.dir = s.TempDir()
	for name, e := range s.names {
		if _, ok := ids[e.ID]; !ok {
			id := pool[rng.IntN(len(pool))]
			for taken[id] {
				id++
			}
			ids[e.ID], taken[id] = id, true
			testkit.Must(s, os.Rename(filepath.Join(before, strconv.FormatUint(e.ID, 10)),
				filepath.Join(s.dir, strconv.FormatUint(id, 10))))
		}
		e.ID = ids[e.ID]
		s.names[name] = e
	}
}

// Two stores with file IDs of their own follow a busy tree through one source, which sends them only the entries that change.
func TestStoresWithAnyIDs(t *testing.T) {
	testkit.Long(t)
	for seed := range uint64(10) {
		dir, rng, a, b := t.TempDir(), rand.New(rand.NewPCG(seed, 0)), newStore(t), newStore(t)
		mutate := func() {
			for range 100 {
				dirtest.Mutate(dir, rng)
			}
		}
		both := func(step dirsync.Step) error { return errors.Join(a.apply(step), b.apply(step)) }
		round := func(s *dirsync.Source, send func(dirsync.Step) error) {
			_, err := s.Round(false, send)
			testkit.Must(t, err)
		}
		for _, s := range []*store{a, b} {
			mutate()
			s.fill(dir)
			s.renumber(dir, rng)
		}
		source, other := a.connect(dir), b.connect(dir)
		mutateDuring(dir, rng, func() { round(source, a.apply); round(other, b.apply) })
		testkit.Must(t, source.Merge(other, a.apply, b.apply))
		for i := range 5 {
			_, err := source.PausedRound(nil, both)
			testkit.Must(t, err)
			changes := source.Changes()
			for _, s := range []*store{a, b} {
				if i == 0 {
					s.names = maps.Clone(s.ids.Names(source.Names()))
				}
				maps.Copy(s.names, s.ids.Names(changes))
				maps.DeleteFunc(s.names, func(_ string, e dirsync.Entry) bool { return e == dirsync.Entry{} })
				s.equal(dir)
				if t.Failed() {
					t.Fatalf("seed %d, pause %d", seed, i)
				}
			}
			mutateDuring(dir, rng, func() { round(source, both) })
			mutate()
		}
	}
}

func TestOtherDiskSendsOnlyDifferences(t *testing.T) {
	p, s := newPair(t), newStore(t)
	for i, name := range []string{"same", "changed", "renamed"} {
		testkit.Write(t, filepath.Join(p.at, name), bytes.Repeat([]byte(name), 10_000+i))
	}
	s.fill(p.at)
	before := s.names
	p.round(true)
	disk := filepath.Join(p.targetDir, dirsync.Dir)
	writeAt(t, filepath.Join(disk, "changed"), "new", 0)
	testkit.Must(t, os.Rename(filepath.Join(disk, "renamed"), filepath.Join(disk, "new name")))
	s.fill(disk)
	s.equal(disk)
	if s.sent != 8<<10 {
		t.Errorf("got %d bytes sent, want one block", s.sent)
	}
	for now, was := range map[string]string{"same": "same", "changed": "changed", "new name": "renamed"} {
		if got, want := s.names[now].ID, before[was].ID; got != want {
			t.Errorf("ID of %s in the store: got %d, want %d", now, got, want)
		}
	}
}

// A store whose initial sync was interrupted has no paths yet. If it was filled from the same disk, its files are matched by their IDs.
func TestStoreWithoutNames(t *testing.T) {
	dir, s := t.TempDir(), newStore(t)
	testkit.Write(t, filepath.Join(dir, "file"), "content")
	s.fill(dir)
	s.names = nil
	s.fill(dir)
	s.equal(dir)
	if s.sent != 0 {
		t.Errorf("got %d bytes sent, want none", s.sent)
	}
}
