package dirsync_test

import (
	"bytes"
	"encoding/gob"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

func TestHolesTakeNoRoomAndNoSums(t *testing.T) {
	testkit.NeedHoles(t)
	p := newPair(t)
	name := filepath.Join(p.at, "disk.img")
	writeAt(t, name, "data", 100<<30)
	testkit.Must(t, os.Truncate(name, 200<<30))
	if r := p.round(false); r.Size != 200<<30 || r.Allocated > 1<<20 {
		t.Errorf("got a size of %d and a room of %d, want 200 GiB and at most 1 MiB", r.Size, r.Allocated)
	}
	state, err := p.target.SparseState()
	testkit.Must(t, err)
	var wire bytes.Buffer
	testkit.Must(t, gob.NewEncoder(&wire).Encode(state))
	if wire.Len() > 10<<10 {
		t.Errorf("the state of the copy has %d bytes, want at most 10 KiB", wire.Len())
	}
	p.connect()
	if r := p.round(true); r.Sent != 0 || r.Present != r.Allocated {
		t.Errorf("after a new start: got %+v, want nothing sent, and that the copy had all", r)
	}
}

func TestWrittenZerosBecomeHoles(t *testing.T) {
	dir := t.TempDir()
	want := slices.Concat([]byte("first"), make([]byte, 2<<20), []byte("middle"), make([]byte, 2<<20), []byte("last"))
	testkit.Write(t, filepath.Join(dir, "from"), want)
	from, err := os.Open(filepath.Join(dir, "from"))
	testkit.Must(t, err)
	defer from.Close()
	to, err := os.Create(filepath.Join(dir, "to"))
	testkit.Must(t, err)
	defer to.Close()

	testkit.Must(t, dirsync.CopyNonZero(to, from))
	var stat syscall.Stat_t
	testkit.Must(t, syscall.Stat(to.Name(), &stat))
	if same := testkit.Read(t, to.Name()) == string(want); !same || stat.Blocks*512 > 1<<20 {
		t.Errorf("got the same content: %t, in %d bytes on the disk; want the same in at most 1 MiB", same, stat.Blocks*512)
	}
}

// A file grows, shrinks and gets holes across the boundaries of the 4 MiB chunks by which hashes are kept.
func TestSparseFileChanges(t *testing.T) {
	p, rng := newPair(t), rand.New(rand.NewPCG(1, 0))
	name := filepath.Join(p.at, "file")
	somewhere := func() int64 { return max(0, rng.Int64N(6)<<22+[]int64{0, 0, -1, 1, 8 << 10, -8 << 10}[rng.IntN(6)]) }
	for i := range 40 {
		writeAt(t, name, "ab", somewhere())
		for range rng.IntN(3) {
			testkit.Must(t, os.Truncate(name, somewhere()))
		}
		if rng.IntN(3) == 0 {
			p.connect()
		}
		p.round(true)
		dense, err := p.target.State()
		testkit.Must(t, err)
		sparse, err := p.target.SparseState()
		testkit.Must(t, err)
		e, want := dense.Entries["file"], checksums(t, p.at)["file"].Sum
		if got := dirsync.FileSum(e.Size, dense.Sums[e.ID]); got != want || sparse.FileSum("file") != want ||
			int64(len(dense.Sums[e.ID])) != (e.Size+8<<10-1)>>13 {
			t.Fatalf("change %d: got the checksum %x from %d sums for %d bytes, want %x", i, got, len(dense.Sums[e.ID]), e.Size, want)
		}
	}
}
