package dirsync

import (
	"maps"
	"os"
	"slices"
)

// State describes what a target already has: its entries by path, and the block hashes of its files by file ID.
//
// It is sent with gob, so the names and types of its fields must not change.
type State struct {
	Entries map[string]Entry
	Sums    map[uint64][]uint64 // a list may end early if the rest of the file is zeros; the hash 0 matches no block
	// Sparse has the hashes of files with large holes, which are then not in Sums: by file ID and by the number of a chunk of 512 blocks.
	// Blocks that are not listed are zeros. A node that does not know this field would take such a file for all zeros, so it must be sent
	// [State.Dense].
	Sparse map[uint64]map[int64][]uint64
}

// ScanSparse reads a tree to which nobody writes, and returns its state. Files with large holes are in Sparse.
func ScanSparse(root *os.Root) (State, error) {
	s := NewStoreSource(root, State{})
	if _, err := s.Round(true, func(Step) error { return nil }); err != nil {
		return State{}, err
	}
	out := State{Entries: s.Names(), Sums: make(map[uint64][]uint64, len(s.files)), Sparse: map[uint64]map[int64][]uint64{}}
	for id, f := range s.files {
		chunks := f.sums.chunks()
		if f.size <= int64(len(chunks))*chunk {
			out.Sums[id] = f.sums.dense(f.size)
			continue
		}
		out.Sparse[id] = map[int64][]uint64{}
		for _, n := range chunks {
			out.Sparse[id][n] = f.sums.of(n)
		}
	}
	return out, nil
}

// Dense returns the state with all files in Sums. There, a hole of 1 GiB takes 1 MiB of memory.
func (s State) Dense() State {
	out := State{Entries: s.Entries, Sums: s.Sums}
	if len(s.Sparse) == 0 {
		return out
	}
	out.Sums = map[uint64][]uint64{}
	maps.Copy(out.Sums, s.Sums)
	for _, e := range s.Entries {
		if _, ok := s.Sparse[e.ID]; ok {
			sparse := s.sumsOf(e)
			out.Sums[e.ID] = sparse.dense(e.Size)
		}
	}
	return out
}

// FileSum returns the checksum of the regular file at the path name, or 0 if Entries has no such file.
func (s State) FileSum(name string) uint64 {
	e := s.Entries[name]
	if e.ID == 0 {
		return 0
	}
	sum, blocks := newFileSum(e.Size), s.sumsOf(e)
	for _, n := range blocks.chunks() {
		for i, one := range blocks.of(n) {
			sum.add(n*perChunk+int64(i), one)
		}
	}
	return sum.value()
}

// sumsOf returns the block hashes of a file. They share memory with the state.
func (s State) sumsOf(e Entry) sums {
	out := noSums
	if sparse, ok := s.Sparse[e.ID]; ok {
		for n, listed := range sparse {
			if n >= 0 && n <= e.Size/chunk {
				out.put(n, listed[:min(len(listed), perChunk)])
			}
		}
		out.truncate(e.Size)
		return out
	}
	all := s.Sums[e.ID]
	var n int64
	for listed := range slices.Chunk(all[:max(0, min(int64(len(all)), blocksIn(e.Size)))], perChunk) {
		if slices.ContainsFunc(listed, func(sum uint64) bool { return sum != zeroSum }) {
			out.put(n, listed)
		}
		n++
	}
	return out
}
