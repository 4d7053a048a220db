package dirsync

import (
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"
)

const (
	block    = 8 << 10     // what is compared: a page of Postgres
	ioSize   = 32 * block  // what is read and sent at once
	chunk    = 16 * ioSize // what one reader takes at once
	perChunk = chunk / block

	// unknown is the sum of a block of which a copy has something else, whatever the original has.
	unknown = 0
)

var (
	zeros   = make([]byte, ioSize)
	zeroSum = xxhash.Sum64(zeros[:block])
)

// blocksIn returns how many blocks a file of that size has.
func blocksIn(size int64) int64 { return (size + block - 1) / block }

// sums has the sums of the blocks of a file, by chunk. Blocks that it does not list have zeros, so that holes take no memory.
type sums struct {
	only [1]uint64 // the first block, while no other is listed: a large tree has many small files
	many *chunked  // nil until then
}

// chunked has the sums that are listed for each chunk.
type chunked struct {
	first []uint64           // most files have no other chunk
	rest  map[int64][]uint64 // by the number of the chunk
}

// noSums are those of a file of zeros, or of an empty one.
var noSums = sums{only: [1]uint64{zeroSum}}

// of returns the sums that are listed for a chunk.
func (s *sums) of(n int64) []uint64 {
	switch {
	case s.many == nil && n == 0:
		return s.only[:]
	case s.many == nil:
		return nil
	case n == 0:
		return s.many.first
	}
	return s.many.rest[n]
}

// put replaces the sums that are listed for a chunk.
func (s *sums) put(n int64, listed []uint64) {
	if s.many == nil && n == 0 && len(listed) <= 1 {
		only := noSums.only
		copy(only[:], listed)
		s.only = only
		return
	}
	if s.many == nil {
		s.many = &chunked{first: []uint64{s.only[0]}}
	}
	switch m := s.many; {
	case n == 0:
		m.first = listed
	case len(listed) == 0:
		delete(m.rest, n)
	case m.rest == nil:
		m.rest = map[int64][]uint64{n: listed}
	default:
		m.rest[n] = listed
	}
}

// chunks returns the numbers of the chunks for which sums may be listed, in ascending order.
func (s *sums) chunks() []int64 {
	if s.many == nil {
		return []int64{0}
	}
	return append([]int64{0}, slices.Sorted(maps.Keys(s.many.rest))...)
}

// list sees to it that all blocks of a chunk are listed, in a file of that size, and returns their sums for the caller to change.
func (s *sums) list(n, size int64) []uint64 {
	listed, want := s.of(n), int(min(perChunk, blocksIn(size)-n*perChunk))
	if len(listed) < want {
		listed = slices.Grow(listed, want-len(listed))
		for len(listed) < want {
			listed = append(listed, zeroSum)
		}
		s.put(n, listed)
	}
	return listed
}

// at returns the sum of a block.
func (s *sums) at(i int64) uint64 {
	if listed := s.of(i / perChunk); i%perChunk < int64(len(listed)) {
		return listed[i%perChunk]
	}
	return zeroSum
}

// invalidate makes the sum of a block unknown, in a file of that size.
func (s *sums) invalidate(i, size int64) { s.list(i/perChunk, size)[i%perChunk] = unknown }

// truncate drops the sums of the blocks beyond a size.
func (s *sums) truncate(size int64) {
	for _, n := range s.chunks() {
		listed := s.of(n)
		s.put(n, listed[:max(0, min(int64(len(listed)), blocksIn(size)-n*perChunk))])
	}
}

// data returns how many bytes of a file of that size lie in blocks that have more than zeros.
func (s *sums) data(size int64) (n int64) {
	for _, c := range s.chunks() {
		for _, sum := range s.of(c) {
			if sum != zeroSum {
				n += block
			}
		}
	}
	return min(n, size)
}

// dense returns the sums of all blocks of a file of that size.
func (s *sums) dense(size int64) []uint64 {
	all := slices.Repeat([]uint64{zeroSum}, int(blocksIn(size)))
	for _, n := range s.chunks() {
		copy(all[n*perChunk:], s.of(n))
	}
	return all
}
