package dirsync

import (
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"
)

const (
	block    = 8 << 10     // the unit of comparison, in bytes: one Postgres page
	ioSize   = 32 * block  // the most bytes that are read or sent at once
	chunk    = 16 * ioSize // the unit of work of one reader, in bytes
	perChunk = chunk / block

	// unknown is a block hash that matches no content, so the block is sent in any case.
	unknown = 0
)

var (
	zeros   = make([]byte, ioSize)
	zeroSum = xxhash.Sum64(zeros[:block])
)

// blocksIn returns how many blocks a file of that size has.
func blocksIn(size int64) int64 { return (size + block - 1) / block }

// sums holds the block hashes of one file, grouped by chunk. Blocks that are not listed are zeros, so holes take no memory.
type sums struct {
	only [1]uint64 // the hash of the first block while many is nil; this spares small files an allocation
	many *chunked  // all hashes, once more than the first block is listed
}

// chunked holds the block hashes of a file that has more than one block.
type chunked struct {
	first []uint64           // the hashes of chunk 0; most files have no other chunk
	rest  map[int64][]uint64 // the hashes of the other chunks, by chunk number
}

// noSums are the block hashes of a file that is empty or all zeros.
var noSums = sums{only: [1]uint64{zeroSum}}

// of returns the hashes that are listed for chunk n.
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

// put replaces the hashes that are listed for chunk n.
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
	m := s.many
	switch {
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

// chunks returns the numbers of the chunks that may have listed hashes, in ascending order.
func (s *sums) chunks() []int64 {
	if s.many == nil {
		return []int64{0}
	}
	return append([]int64{0}, slices.Sorted(maps.Keys(s.many.rest))...)
}

// list returns the hashes of all blocks of chunk n in a file of that size, adding those of unlisted blocks. The caller may change them.
func (s *sums) list(n, size int64) []uint64 {
	listed := s.of(n)
	want := int(min(perChunk, blocksIn(size)-n*perChunk))
	if len(listed) < want {
		listed = slices.Grow(listed, want-len(listed))
		for len(listed) < want {
			listed = append(listed, zeroSum)
		}
		s.put(n, listed)
	}
	return listed
}

// at returns the hash of block i.
func (s *sums) at(i int64) uint64 {
	if listed := s.of(i / perChunk); i%perChunk < int64(len(listed)) {
		return listed[i%perChunk]
	}
	return zeroSum
}

// invalidate sets the hash of block i to unknown, in a file of that size.
func (s *sums) invalidate(i, size int64) { s.list(i/perChunk, size)[i%perChunk] = unknown }

// truncate drops the hashes of the blocks that lie beyond size.
func (s *sums) truncate(size int64) {
	for _, n := range s.chunks() {
		listed := s.of(n)
		s.put(n, listed[:max(0, min(int64(len(listed)), blocksIn(size)-n*perChunk))])
	}
}

// data returns how many bytes of a file of that size lie in blocks that are not all zeros.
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

// dense returns the hashes of all blocks of a file of that size, holes included.
func (s *sums) dense(size int64) []uint64 {
	all := slices.Repeat([]uint64{zeroSum}, int(blocksIn(size)))
	for _, n := range s.chunks() {
		copy(all[n*perChunk:], s.of(n))
	}
	return all
}
