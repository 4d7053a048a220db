package snapshot

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// partBlocks is the number of block checksums in one list of [dirsync.State.Sparse]. It is a multiple of chunkBlocks.
const partBlocks = 512

// Names returns the entries of the current snapshot by path, or none if the replica is not complete. If the index is damaged, the replica
// becomes incomplete, so that the primary can rebuild it.
func (s *Store) Names() (map[string]dirsync.Entry, error) {
	x, err := s.verifiedIndex()
	if err != nil {
		return nil, err
	}
	return x.names()
}

// verifiedIndex reads the whole index and returns it. If it is damaged and no delta is in progress, verifiedIndex invalidates it and
// returns an empty one.
func (s *Store) verifiedIndex() (*index, error) {
	if s.pending == nil {
		s.release() // drop the cached index, so that all is read from the disk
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

// SparseState returns the files and block checksums of the replica, for the primary's [dirsync.NewStoreSource]. It must not be called
// while a delta arrives.
//
// It reads only files that have no checksums yet, and checks the sizes of the others. Blocks that are known to be damaged or missing get
// the checksum 0, so that the primary sends them again. Files with large holes are in Sparse.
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

// stateBuilder builds a dirsync.State, one file after the other: begin, add for each chunk, and end.
type stateBuilder struct {
	dirsync.State
	size  int64              // the size of the current file
	parts map[int64][]uint64 // the checksums of the current file, in the form of dirsync.State.Sparse
}

func (sb *stateBuilder) begin(size int64) {
	sb.size = size
	if sb.parts == nil {
		sb.parts = map[int64][]uint64{}
	}
	clear(sb.parts)
}

// from returns the current file's checksums from block b to the end of its list in parts, for the caller to change.
func (sb *stateBuilder) from(b int64) []uint64 {
	n := b / partBlocks
	if b >= blocksIn(sb.size) {
		return nil
	}
	if sb.parts[n] == nil {
		sb.parts[n] = slices.Repeat([]uint64{zeroSum}, int(min(partBlocks, blocksIn(sb.size)-n*partBlocks)))
	}
	return sb.parts[n][b%partBlocks:]
}

func (sb *stateBuilder) add(n int64, s sums) { copy(sb.from(n*chunkBlocks), s) }

func (sb *stateBuilder) end(id uint64, bad spans) {
	if short := sb.from(sb.size / block); len(short) > 0 && short[0] == zeroSum {
		short[0] = xxhash.Sum64(zeros[:sb.size%block])
	}
	for _, one := range bad {
		for b := one.From; b < min(one.To, blocksIn(sb.size)); b++ {
			sb.from(b)[0] = unknown
		}
	}
	sb.Entries[formatID(id)] = dirsync.Entry{ID: id, Size: sb.size}
	n := int64(len(sb.parts))
	if n*partBlocks < blocksIn(sb.size) {
		if sb.Sparse == nil {
			sb.Sparse = map[uint64]map[int64][]uint64{}
		}
		sb.Sparse[id], sb.parts = sb.parts, nil
		return
	}
	all := make([]uint64, 0, blocksIn(sb.size))
	for i := range n {
		all = append(all, sb.parts[i]...)
	}
	sb.Sums[id] = all
}

// findDamage returns the blocks that are known to be damaged or are missing, and replaces all damage notes with one. It resizes a file
// that has the wrong size but lacks no data at once, since the primary would send nothing for it.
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

// sizeOf returns the size of a file, or -1 if it does not exist.
func sizeOf(root *os.Root, name string) (int64, error) {
	info, err := root.Lstat(name)
	if err != nil {
		return -1, unlessMissing(err)
	}
	return info.Size(), nil
}

// fixSize truncates or extends a file to the size that the index x has for it.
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

// checksummedIndex returns the current index. It first computes and saves the checksums of files that have none yet.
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
	if err := s.replaceIndex(next, info.ModTime()); err != nil {
		return nil, err
	}
	return s.index()
}

// readSums reads a file that should have the given size, and calls do with the checksums of each chunk that is not a hole. Blocks beyond
// the file's real end get the checksum unknown.
func (s *Store) readSums(buf []byte, id uint64, size int64, do func(n int64, s sums) error) error {
	c, err := openContent(s.root, fileOf(id), size)
	if err != nil {
		return err
	}
	defer c.close()
	lacks := blocksIn(size) // the first block that the file lacks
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
