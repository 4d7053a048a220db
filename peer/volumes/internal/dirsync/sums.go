package dirsync

import (
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"
)

const (
	blockSize      = 8 << 10        // the unit of comparison, in bytes: one Postgres page
	ioSize         = 32 * blockSize // the most bytes that are read or sent at once
	chunkSize      = 16 * ioSize    // the unit of work of one reader, in bytes
	blocksPerChunk = chunkSize / blockSize

	// unknownSum is a block hash that matches no content, so the block is sent in any case.
	unknownSum = 0
)

var (
	zeros   = make([]byte, ioSize)
	zeroSum = xxhash.Sum64(zeros[:blockSize])
)

// blocksIn returns how many blocks a file of that size has.
func blocksIn(size int64) int64 { return (size + blockSize - 1) / blockSize }

// sums holds the block hashes of one file, grouped by chunk. Blocks that are not listed are zeros, so holes take no memory.
type sums struct {
	inline  [1]uint64 // the hash of the first block while chunked is nil; this spares small files an allocation
	chunked *chunked  // all hashes, once more than the first block is listed
}

// chunked holds the block hashes of a file that has more than one block.
type chunked struct {
	first []uint64           // the hashes of chunk 0; most files have no other chunk
	rest  map[int64][]uint64 // the hashes of the other chunks, by chunk number
}

// noSums are the block hashes of a file that is empty or all zeros.
var noSums = sums{inline: [1]uint64{zeroSum}}

// ofChunk returns the hashes that are listed for a chunk.
func (s *sums) ofChunk(chunk int64) []uint64 {
	if s.chunked != nil {
		return s.chunked.get(chunk)
	}
	if chunk == 0 {
		return s.inline[:]
	}
	return nil
}

// setChunk replaces the hashes that are listed for a chunk.
func (s *sums) setChunk(chunk int64, hashes []uint64) {
	if s.chunked == nil {
		fitsInline := chunk == 0 && len(hashes) <= 1
		if fitsInline {
			s.setInline(hashes)
			return
		}

		// The file has outgrown the single inline hash.
		s.chunked = &chunked{first: []uint64{s.inline[0]}}
	}
	s.chunked.set(chunk, hashes)
}

// setInline stores a list of at most one hash. An empty list stands for zeros.
func (s *sums) setInline(hashes []uint64) {
	if len(hashes) == 0 {
		s.inline[0] = zeroSum
		return
	}
	s.inline[0] = hashes[0]
}

func (c *chunked) get(chunk int64) []uint64 {
	if chunk == 0 {
		return c.first
	}
	return c.rest[chunk]
}

// set replaces the hashes of a chunk. An empty list removes the chunk.
func (c *chunked) set(chunk int64, hashes []uint64) {
	if chunk == 0 {
		c.first = hashes
		return
	}
	if len(hashes) == 0 {
		delete(c.rest, chunk)
		return
	}

	if c.rest == nil {
		c.rest = map[int64][]uint64{}
	}
	c.rest[chunk] = hashes
}

// chunks returns the numbers of the chunks that may have listed hashes, in ascending order.
func (s *sums) chunks() []int64 {
	if s.chunked == nil {
		return []int64{0}
	}
	return append([]int64{0}, slices.Sorted(maps.Keys(s.chunked.rest))...)
}

// fillChunk pads the hashes of a chunk with zeroSum until each of its blocks has one, and returns them.
// The caller may change the hashes in place.
func (s *sums) fillChunk(chunk, fileSize int64) []uint64 {
	hashes := s.ofChunk(chunk)
	remainingBlocks := blocksIn(fileSize) - chunk*blocksPerChunk
	blocksInChunk := int(min(blocksPerChunk, remainingBlocks))
	missing := blocksInChunk - len(hashes)
	if missing <= 0 {
		return hashes
	}

	hashes = slices.Grow(hashes, missing)
	for range missing {
		hashes = append(hashes, zeroSum)
	}
	s.setChunk(chunk, hashes)
	return hashes
}

// ofBlock returns the hash of block i.
func (s *sums) ofBlock(i int64) uint64 {
	if listed := s.ofChunk(i / blocksPerChunk); i%blocksPerChunk < int64(len(listed)) {
		return listed[i%blocksPerChunk]
	}
	return zeroSum
}

// invalidate sets the hash of block i to unknownSum, in a file of that size.
func (s *sums) invalidate(i, size int64) {
	s.fillChunk(i/blocksPerChunk, size)[i%blocksPerChunk] = unknownSum
}

// truncate drops the hashes of the blocks that lie beyond size.
func (s *sums) truncate(size int64) {
	for _, chunk := range s.chunks() {
		remainingBlocks := blocksIn(size) - chunk*blocksPerChunk
		kept := firstHashes(s.ofChunk(chunk), remainingBlocks)
		s.setChunk(chunk, kept)
	}
}

// firstHashes returns at most limit hashes from the start of the list. A negative limit counts as 0.
func firstHashes(hashes []uint64, limit int64) []uint64 {
	if limit >= int64(len(hashes)) {
		return hashes
	}
	return hashes[:max(0, limit)]
}

// dataBytes returns how many bytes of a file of that size lie in blocks that are not all zeros.
func (s *sums) dataBytes(size int64) (n int64) {
	for _, c := range s.chunks() {
		for _, sum := range s.ofChunk(c) {
			if sum != zeroSum {
				n += blockSize
			}
		}
	}
	return min(n, size)
}

// dense returns the hashes of all blocks of a file of that size, holes included.
func (s *sums) dense(size int64) []uint64 {
	all := slices.Repeat([]uint64{zeroSum}, int(blocksIn(size)))
	for _, n := range s.chunks() {
		copy(all[n*blocksPerChunk:], s.ofChunk(n))
	}
	return all
}
