package tree

import (
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"
)

const (
	block    = 8 << 10    // what is compared: a page of Postgres
	piece    = 32 * block // what is read and sent at once
	chunk    = 16 * piece // what one reader takes at once
	perChunk = chunk / block

	// unknown is the sum of a block of which a copy has something else, whatever the original has.
	unknown = 0
)

var (
	zeros   = make([]byte, piece)
	zeroSum = xxhash.Sum64(zeros[:block])
)

// blocksIn returns how many blocks a file of that size has.
func blocksIn(size int64) int64 { return (size + block - 1) / block }

// sums has the sums of the blocks of a file, by chunk. Blocks that it does not list have zeros, so that holes take no memory.
type sums struct {
	first []uint64           // most files have no other chunk
	rest  map[int64][]uint64 // by the number of the chunk
}

// of returns the sums that are listed for a chunk.
func (s *sums) of(n int64) []uint64 {
	if n == 0 {
		return s.first
	}
	return s.rest[n]
}

func (s *sums) put(n int64, listed []uint64) {
	switch {
	case n == 0:
		s.first = listed
	case len(listed) == 0:
		delete(s.rest, n)
	case s.rest == nil:
		s.rest = map[int64][]uint64{n: listed}
	default:
		s.rest[n] = listed
	}
}

// chunks returns the numbers of the chunks for which sums may be listed, in no order.
func (s *sums) chunks() []int64 { return append(slices.Collect(maps.Keys(s.rest)), 0) }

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

// forget makes the sum of a block unknown, in a file of that size.
func (s *sums) forget(i, size int64) { s.list(i/perChunk, size)[i%perChunk] = unknown }

// cut drops the sums of the blocks beyond a size.
func (s *sums) cut(size int64) {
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
