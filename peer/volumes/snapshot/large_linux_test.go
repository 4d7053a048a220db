package snapshot_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// allocated returns how many bytes do allocates.
func allocated(do func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func (r *rig) change(names map[string]dirsync.Entry, steps ...dirsync.Step) {
	r.Helper()
	for _, s := range steps {
		testkit.Must(r, r.store.Add(s))
	}
	r.at = r.at.Add(time.Minute)
	testkit.Must(r, errors.Join(r.store.PrepareChange(r.at, names), r.commit()))
}

// TestManyNames has an index with a base. An update allocates little, and deletions hide the keys of the base.
func TestManyNames(t *testing.T) {
	testkit.Long(t)
	r, want := newRig(t), map[string]dirsync.Entry{}
	more := func(n int) map[string]dirsync.Entry {
		change := map[string]dirsync.Entry{}
		for range n {
			change[fmt.Sprint("link", len(want)+len(change))] = dirsync.Entry{Mode: os.ModeSymlink, Link: "somewhere"}
		}
		maps.Copy(want, change)
		return change
	}
	wantNames := func() {
		t.Helper()
		bases, _ := filepath.Glob(filepath.Join(r.dir, "base.*"))
		if got, err := r.store.Names(); err != nil || !maps.Equal(got, want) || len(bases) != 1 {
			t.Fatalf("got %d names, %v, in %d bases; want %d in one", len(got), err, len(bases), len(want))
		}
	}
	r.change(more(100_000))
	change := more(1)
	change["link7"] = dirsync.Entry{}
	delete(want, "link7")
	if got := allocated(func() { r.change(change) }); got > 4<<20 {
		t.Errorf("a turn allocates %d bytes", got)
	}
	if got := stat(t, r.dir, "names").Size; got > 1000 {
		t.Errorf("a turn writes %d bytes of names", got)
	}
	wantNames()
	r.change(more(20_000))
	wantNames()

	bases, _ := filepath.Glob(filepath.Join(r.dir, "base.*"))
	corrupt(t, bases[0], 1<<20)
	_, err := snapshot.Check(r.root)
	wantDamaged(t, "Check", err)
	testkit.Must(t, r.connect())
	r.change(want)
	wantNames()
}

// TestSparse takes a file of 200 GB with a little data through all operations of a copy.
func TestSparse(t *testing.T) {
	testkit.NeedHoles(t)
	const size = 200 << 30
	r, e := newRig(t), dirsync.Entry{ID: 1, Mode: 0o600, UID: uint32(os.Getuid()), GID: uint32(os.Getgid()), Size: size}
	write := func(offset int64) dirsync.Step {
		return dirsync.Step{Do: dirsync.Write, Name: "1", Offset: offset, Data: noise(1, block)}
	}
	got := allocated(func() {
		r.change(map[string]dirsync.Entry{"disk": e}, dirsync.Step{Do: dirsync.Resize, Name: "1", Entry: e}, write(0))
		r.change(nil, write(size-block))
		testkit.Must(t, r.open())
		state, err := r.store.SparseState()
		if got, want := state.Sparse[1][size/block/512-1], xxhash.Sum64(noise(1, block)); err != nil ||
			len(state.Sparse[1]) != 2 || got[511] != want {
			t.Errorf("got the state %v, %v", state, err)
		}
		full := r.at
		r.wantVerify()
		e.Size = block
		r.change(map[string]dirsync.Entry{"disk": e}, dirsync.Step{Do: dirsync.Resize, Name: "1", Entry: e})
		dir, err := rollback(t, r.dir, full)
		testkit.Must(t, err)
		if st := stat(t, dir, "disk"); st.Size != size || st.Blocks*512 > 1<<20 {
			t.Errorf("it comes back with %d bytes in %d sectors", st.Size, st.Blocks)
		}
	})
	if _, history := r.history(); got > 32<<20 || history > 4*block {
		t.Errorf("that allocates %d bytes, and the history has %d", got, history)
	}
}

// BenchmarkTurn measures an update that changes one of many files of 4 KB. It also reports the live heap while the copy is open.
func BenchmarkTurn(b *testing.B) {
	for _, n := range []uint64{20_000, 200_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			r, names := newRig(b), map[string]dirsync.Entry{}
			write := func(id, seed uint64) dirsync.Step {
				return dirsync.Step{Do: dirsync.Write, Name: strconv.FormatUint(id, 10), Data: noise(seed, 4096)}
			}
			name := func(id uint64) string { return fmt.Sprintf("photos/%03d/IMG_%06d.jpg", id/1000, id) }
			for id := uint64(1); id <= n; id++ {
				names[name(id)] = dirsync.Entry{ID: id, Mode: 0o644, Size: 4096, Modified: time.Now().UnixNano()}
				testkit.Must(b, r.store.Add(write(id, id)))
			}
			r.change(names)
			began := time.Now()
			testkit.Must(b, r.connect())
			connect, i := time.Since(began), uint64(0)
			r.has = dirsync.State{}
			b.ReportAllocs()
			for b.Loop() {
				i++
				r.change(map[string]dirsync.Entry{name(7): {ID: 7, Mode: 0o644, Size: 4096, Modified: int64(i)}}, write(7, n+i))
			}
			var m runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&m)
			b.ReportMetric(float64(m.HeapAlloc)/1e6, "MB-live")
			b.ReportMetric(connect.Seconds(), "s/connect")
		})
	}
}
