package snapshot_test

import (
	"bytes"
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

const block = 8 << 10

// volume is the files of a volume that has no directories. Their contents are never changed in place.
type volume map[string][]byte

func (v volume) equal(o volume) bool { return maps.EqualFunc(v, o, bytes.Equal) }

// noise returns bytes that cannot be compressed.
func noise(seed uint64, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16), byte(seed >> 24)}).Read(b)
	return b
}

// patch returns b with other bytes at an offset.
func patch(b []byte, offset int, with []byte) []byte {
	b = resized(b, max(len(b), offset+len(with)))
	copy(b[offset:], with)
	return b
}

func resized(b []byte, n int) []byte {
	out := make([]byte, n)
	copy(out, b)
	return out
}

// rig is a copy, and a primary that has its volume in memory.
type rig struct {
	testing.TB
	dir   string
	root  *os.Root // the copy's directory, for functions that only read
	store *snapshot.Store
	alive func() error
	free  func() int64 // nil for the real disk

	files    volume
	ids      map[string]uint64
	has      dirsync.State // what the primary believes the copy has
	at       time.Time     // the last snapshot that was sent
	contents map[time.Time]volume
	sent     int // the bytes of data sent
	told     []string
}

func newRig(t testing.TB) *rig { return rigIn(t, t.TempDir()) }

// memoryRig is for tests with hundreds of updates, which would mostly wait for the disk.
func memoryRig(t testing.TB) *rig {
	dir := filepath.Join(testkit.MemoryDir(t), "copy") // clones are made beside it
	testkit.Must(t, os.Mkdir(dir, 0o700))
	return rigIn(t, dir)
}

func rigIn(t testing.TB, dir string) *rig {
	r := &rig{
		TB: t, dir: dir, root: openRoot(t, dir), files: volume{}, ids: map[string]uint64{}, at: time.Unix(1e9, 0).UTC(),
		contents: map[time.Time]volume{},
	}
	t.Cleanup(func() { _ = r.store.Close() })
	testkit.Must(t, r.connect())
	return r
}

func openRoot(t testing.TB, dir string) *os.Root {
	t.Helper()
	root, err := os.OpenRoot(dir)
	testkit.Must(t, err)
	t.Cleanup(func() { _ = root.Close() })
	return root
}

func alive() error { return nil }

// open opens and recovers the copy, as after a crash of the node.
func (r *rig) open() (err error) {
	root, err := os.OpenRoot(r.dir)
	testkit.Must(r, err)
	if r.store != nil {
		_ = r.store.Crash()
	}
	r.store, err = snapshot.Open(root, func() error {
		if r.alive == nil {
			return nil
		}
		return r.alive()
	})
	testkit.Must(r, err)
	r.store.Notify = func(text string) { r.told = append(r.told, text) }
	if r.free != nil {
		r.store.SetFree(r.free)
	}
	return r.commit()
}

func (r *rig) commit() error { return snapshot.CommitOrAbort([]*snapshot.Store{r.store}) }

func (r *rig) connect() (err error) {
	if err = r.open(); err == nil {
		r.has, err = r.store.SparseState()
	}
	return err
}

func (r *rig) id(name string) uint64 {
	if r.ids[name] == 0 {
		r.ids[name] = uint64(len(r.ids) + 1)
	}
	return r.ids[name]
}

// path returns where the copy has a file.
func (r *rig) path(name string) string {
	return filepath.Join(r.dir, "files", strconv.FormatUint(r.id(name), 10))
}

// steps sends the blocks whose checksums differ, as a primary does, and returns the names.
func (r *rig) steps() (names map[string]dirsync.Entry, err error) {
	add := func(s dirsync.Step) {
		if err == nil {
			r.sent += len(s.Data)
			err = r.store.Add(new(dirsync.Compressor).Compress(s))
		}
	}
	names = map[string]dirsync.Entry{".": {Mode: os.ModeDir | 0o700, UID: uint32(os.Getuid()), GID: uint32(os.Getgid())}}
	gone := maps.Clone(r.has.Entries)
	delete(gone, ".")
	for _, name := range slices.Sorted(maps.Keys(r.files)) {
		b, e := r.files[name], names["."]
		e.ID, e.Mode, e.Size = r.id(name), 0o600, int64(len(b))
		as := strconv.FormatUint(e.ID, 10)
		old, ok := r.has.Entries[as]
		if !ok {
			add(dirsync.Step{Do: dirsync.Create, Name: as})
		}
		if old.Size != e.Size {
			add(dirsync.Step{Do: dirsync.Resize, Name: as, Entry: e})
		}
		had, sums := r.has.Sums[e.ID], []uint64(nil)
		for one := range slices.Chunk(b, block) {
			i, was := len(sums), xxhash.Sum64(make([]byte, block))
			sums = append(sums, xxhash.Sum64(one))
			if i < len(had) {
				was = had[i]
			}
			if sums[i] != was {
				add(dirsync.Step{Do: dirsync.Write, Name: as, Offset: int64(i) * block, Data: one})
			}
		}
		names[name], r.has.Entries[as], r.has.Sums[e.ID] = e, e, sums
		delete(gone, as)
	}
	for _, as := range slices.Sorted(maps.Keys(gone)) {
		add(dirsync.Step{Do: dirsync.Remove, Name: as})
		delete(r.has.Entries, as)
		delete(r.has.Sums, gone[as].ID)
	}
	return names, err
}

// prepare sends the volume as the next snapshot.
func (r *rig) prepare() error {
	r.at = r.at.Add(time.Minute)
	r.contents[r.at] = maps.Clone(r.files)
	names, err := r.steps()
	if err != nil {
		return err
	}
	return r.store.Prepare(r.at, names)
}

func (r *rig) try() error {
	if err := r.prepare(); err != nil {
		return err
	}
	return r.commit()
}

// update sends and commits the next snapshot, and returns its time.
func (r *rig) update() time.Time {
	r.Helper()
	testkit.Must(r, r.try())
	return r.at
}

// idle lets time pass in which the volume does not change.
func (r *rig) idle(d time.Duration) {
	r.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(min(6*time.Hour, time.Until(end)))
		testkit.Must(r, r.store.MarkUnchanged(r.at))
	}
}

func (r *rig) snapshots() []time.Time {
	r.Helper()
	all, err := snapshot.List(r.root)
	testkit.Must(r, err)
	return all
}

// rollback restores a snapshot of the copy in dir as a plain tree, and returns the tree's path.
func rollback(t testing.TB, dir string, at time.Time) (string, error) {
	t.Helper()
	to, err := os.MkdirTemp(filepath.Dir(dir), "clone")
	testkit.Must(t, err)
	if err := snapshot.Clone(t.Context(), openRoot(t, filepath.Dir(dir)), filepath.Base(dir), filepath.Base(to)); err != nil {
		return "", err
	}
	s, err := snapshot.Open(openRoot(t, to), alive)
	testkit.Must(t, err)
	defer s.Close()
	if err := snapshot.CommitOrAbort([]*snapshot.Store{s}); err != nil {
		return "", err
	}
	if err := s.Rollback(at); err != nil {
		return "", errors.Join(err, os.RemoveAll(to))
	}
	return filepath.Join(to, snapshot.Tree), s.BuildTree()
}

func (r *rig) restore(at time.Time) (volume, error) {
	r.Helper()
	dir, err := rollback(r, r.dir, at)
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(filepath.Dir(dir))
	return readVolume(r, dir), nil
}

func readVolume(t testing.TB, dir string) volume {
	t.Helper()
	all, err := os.ReadDir(dir)
	testkit.Must(t, err)
	v := volume{}
	for _, e := range all {
		v[e.Name()], err = os.ReadFile(filepath.Join(dir, e.Name()))
		testkit.Must(t, err)
	}
	return v
}

// wantBack fails the test unless the snapshots are listed, and are restored as they were.
func (r *rig) wantBack(times ...time.Time) {
	r.Helper()
	listed := r.snapshots()
	for _, at := range times {
		if !slices.Contains(listed, at) {
			r.Fatalf("the copy lists %v, want %v too", listed, at)
		}
		if got, err := r.restore(at); err != nil || !got.equal(r.contents[at]) {
			r.Fatalf("the moment %v comes back with the error %v, and not as it was", at, err)
		}
	}
}

// corrupt changes some bytes of a file behind the back of the store.
func corrupt(t testing.TB, path string, offset int64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	testkit.Must(t, err)
	b := make([]byte, 4)
	n, _ := f.ReadAt(b, offset)
	for i := range b {
		b[i] ^= 0x55
	}
	_, err = f.WriteAt(b[:n], offset)
	testkit.Must(t, errors.Join(err, f.Close()))
}

func (r *rig) wantVerify(want ...string) {
	r.Helper()
	if got, err := snapshot.Verify(r.Context(), r.root, nil); err != nil || !slices.Equal(got, want) {
		r.Fatalf("Verify: got %q, %v; want %q", got, err, want)
	}
}

func (r *rig) wantCheck(want ...string) {
	r.Helper()
	if got, err := snapshot.Check(r.root); err != nil || !slices.Equal(got, want) {
		r.Fatalf("Check: got %q, %v; want %q", got, err, want)
	}
}
