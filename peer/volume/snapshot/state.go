package snapshot

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/snapshot/sstable"
)

// partBlocks is how many checksums [tree.State.Sparse] lists together. It is a multiple of chunkBlocks.
const partBlocks = 512

// Names returns the names of the moment that the copy shows, and none if it is not whole. If they cannot be read, the copy ceases
// to be whole, so that a home can rebuild it.
func (s *Store) Names() (map[string]dirsync.Entry, error) {
	x, err := s.verifiedIndex()
	if err != nil {
		return nil, err
	}
	return x.names()
}

// verifiedIndex returns the index after reading all of it, and sets it aside if it is damaged.
func (s *Store) verifiedIndex() (*index, error) {
	if s.pending == nil {
		s.release() // so that all comes from the disk
	}
	x, err := s.index()
	if err == nil {
		err = x.verify()
	}
	if !errors.Is(err, ErrDamaged) || s.delta != nil || s.prepared {
		return x, err
	}
	if err := s.invalidateIndex(); err != nil {
		return nil, err
	}
	return s.index()
}

// State is like SparseState, with all files in Sums.
func (s *Store) State() (dirsync.State, error) {
	state, err := s.SparseState()
	return state.Dense(), err
}

// SparseState returns what the copy has, for [tree.NewStoreSource]. It must not be called while a difference arrives.
//
// It reads only files that have no checksums yet, and looks at the sizes of the others. Blocks that are known to be damaged or
// missing have the checksum 0, so that the home sends them again. Files with large holes are in Sparse.
func (s *Store) SparseState() (dirsync.State, error) {
	r := stateBuilder{State: dirsync.State{Entries: map[string]dirsync.Entry{".": {Mode: fs.ModeDir}}, Sums: map[uint64][]uint64{}}}
	if _, err := s.verifiedIndex(); err != nil {
		return r.State, err
	}
	if err := s.begin(); err != nil {
		return r.State, err
	}
	if !s.complete {
		for id, f := range s.pending.files {
			if f.removed {
				continue
			}
			r.begin(f.size)
			for _, c := range f.chunks {
				r.add(c.n, c.sums)
			}
			r.end(id, nil)
		}
		return r.State, nil
	}
	bad, err := s.findDamage()
	if err != nil {
		return r.State, err
	}
	err = s.current.eachFile(func(id uint64, f file) error {
		r.begin(f.size)
		err := s.current.eachChunk(id, 0, func(n int64, s sums) error {
			r.add(n, s)
			return nil
		})
		r.end(id, bad[id])
		return err
	})
	return r.State, err
}

// stateBuilder makes a state, one file after the other.
type stateBuilder struct {
	dirsync.State
	size  int64              // of the present file
	parts map[int64][]uint64 // its checksums, as tree.State.Sparse has them
}

func (r *stateBuilder) begin(size int64) {
	if r.size = size; r.parts == nil {
		r.parts = map[int64][]uint64{}
	}
	clear(r.parts)
}

// from returns the checksums from a block to the end of its part, for the caller to change.
func (r *stateBuilder) from(b int64) []uint64 {
	n := b / partBlocks
	if b >= blocksIn(r.size) {
		return nil
	}
	if r.parts[n] == nil {
		r.parts[n] = slices.Repeat([]uint64{zeroSum}, int(min(partBlocks, blocksIn(r.size)-n*partBlocks)))
	}
	return r.parts[n][b%partBlocks:]
}

func (r *stateBuilder) add(n int64, s sums) { copy(r.from(n*chunkBlocks), s) }

func (r *stateBuilder) end(id uint64, bad spans) {
	if short := r.from(r.size / block); len(short) > 0 && short[0] == zeroSum {
		short[0] = xxhash.Sum64(zeros[:r.size%block])
	}
	for _, one := range bad {
		for b := one.From; b < min(one.To, blocksIn(r.size)); b++ {
			r.from(b)[0] = unknown
		}
	}
	r.Entries[formatID(id)] = dirsync.Entry{ID: id, Size: r.size}
	n := int64(len(r.parts))
	if n*partBlocks < blocksIn(r.size) {
		if r.Sparse == nil {
			r.Sparse = map[uint64]map[int64][]uint64{}
		}
		r.Sparse[id], r.parts = r.parts, nil
		return
	}
	all := make([]uint64, 0, blocksIn(r.size))
	for i := range n {
		all = append(all, r.parts[i]...)
	}
	r.Sums[id] = all
}

// findDamage returns the blocks that are known to be damaged or are missing, and leaves one note of them. A file that has the
// wrong size and lacks no data is mended at once, since the home has nothing to send for it.
func (s *Store) findDamage() (damage, error) {
	x := s.current
	suspect, notes, err := readDamage(s.root)
	if err != nil {
		return nil, err
	}
	err = x.eachFile(func(id uint64, f file) error {
		has, err := sizeOf(s.root, fileOf(id))
		if err != nil || has == f.size {
			return errors.Join(err, s.alive())
		}
		suspect.join(damage{id: nil})
		return x.eachChunk(id, max(0, has)/chunk, func(n int64, s sums) error {
			suspect.join(damage{id: {{n * chunkBlocks, n*chunkBlocks + int64(len(s))}}})
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	bad, err := suspect.confirm(s.root, x)
	if err != nil {
		return nil, err
	}
	for id, blocks := range bad {
		if len(blocks) == 0 {
			delete(bad, id)
			if err := s.inOrder(func() error { return s.fixSize(x, id) }, s.files.close); err != nil {
				return nil, err
			}
		}
	}
	note, err := s.replaceNotes(notes, bad)
	s.reported = map[string]bool{note: true}
	return bad, err
}

// sizeOf returns the size of a file, or -1 if there is none.
func sizeOf(root *os.Root, name string) (int64, error) {
	info, err := root.Lstat(name)
	if err != nil {
		return -1, unlessMissing(err)
	}
	return info.Size(), nil
}

// fixSize gives a file the size that it has in an index.
func (s *Store) fixSize(x *index, id uint64) error {
	f, err := x.file(id)
	if err != nil || !f.exists {
		return err
	}
	if has, err := sizeOf(s.root, fileOf(id)); err != nil || has == f.size {
		return err
	}
	return s.retryIfFull(func() error { return s.files.apply(erase.Replicated, resizeStep(id, f.size)) })
}

// checksummedIndex returns the index, once all its files have checksums. It reads those that have none.
func (s *Store) checksummedIndex() (*index, error) {
	x, err := s.index()
	if err != nil || !x.Unsummed {
		return x, err
	}
	info, err := s.root.Stat(indexFile)
	if err != nil {
		return nil, err
	}
	var grown int64
	buf := make([]byte, chunk)
	changes, err := s.writeChange(func(w *sstable.Writer) error {
		grown = 0
		return x.eachFile(func(id uint64, f file) error {
			if !f.unsummed {
				return nil
			}
			if err := w.Add(idKey(fileKind, id), file{exists: true, size: f.size}.encode()); err != nil {
				return err
			}
			return s.readSums(buf, id, f.size, func(n int64, all sums) error {
				grown += all.bytes()
				return errors.Join(s.alive(), w.Add(partKey(fileKind, id, n), all.encode()))
			})
		})
	})
	if err != nil {
		return nil, err
	}
	defer changes.close()
	next := x.withChanges(changes.Stack)
	next.Bytes, next.Unsummed = next.Bytes+grown, false
	if err := s.replaceNames(next, info.ModTime()); err != nil {
		return nil, err
	}
	return s.index()
}

// readSums calls do with the checksums of a file, but for its holes. What the file lacks is unknown.
func (s *Store) readSums(buf []byte, id uint64, size int64, do func(n int64, s sums) error) error {
	c, err := openContent(s.root, fileOf(id), size)
	if err != nil {
		return err
	}
	defer c.close()
	lacks := blocksIn(size) // from this block on
	if c.has < size {
		lacks = max(0, c.has) / block
	}
	next := func(n int64) int64 {
		if c.has < size {
			return min(c.nextData(n), max(n, lacks/chunkBlocks))
		}
		return c.nextData(n)
	}
	for n := next(0); n < c.end(); n = next(n + 1) {
		all, err := c.sums(buf, n)
		if err != nil {
			return err
		}
		clear(all[min(int64(len(all)), max(0, lacks-n*chunkBlocks)):])
		if err := do(n, all); err != nil {
			return err
		}
	}
	return nil
}
