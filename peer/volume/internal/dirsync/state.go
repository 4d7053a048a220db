package dirsync

import (
	"maps"
	"os"
	"slices"
)

// State is what a copy has: its names, and the hashes of the blocks of its files by their IDs.
type State struct {
	Entries map[string]Entry
	Sums    map[uint64][]uint64 // they may end early if the rest is zeros; 0 is the hash of no block
	// Sparse has the files with large holes in place of Sums: the hashes of each 512 blocks, by the number of that chunk. Blocks that
	// are not listed have zeros. A node that does not know this field would take such a file for one of zeros: see [State.Dense].
	Sparse map[uint64]map[int64][]uint64
}

// Scan returns what a tree has, to which nobody writes. All files are in Sums.
func Scan(root *os.Root) (State, error) {
	state, err := ScanSparse(root)
	return state.Dense(), err
}

// ScanSparse is like [Scan], but has files with large holes in Sparse.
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

// Dense returns the state with all files in Sums, where a hole of 1 GiB takes 1 MiB.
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

// FileSum returns the [FileSum] of the file with that name in Entries, or 0 if there is none.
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

// sumsOf returns the sums of a file, which share memory with the state.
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
