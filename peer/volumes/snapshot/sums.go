package snapshot

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"syscall"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"
)

const (
	blockSize      = 8 << 10 // the bytes that share one checksum, as in package dirsync
	blocksPerChunk = 128     // the blocks whose checksums are stored under one key
	chunkSize      = blocksPerChunk * blockSize
	maxFileSize    = 1 << 60 // the limit for a file's size, so that no offset overflows
)

// unknownSum is the checksum of a block whose true content the copy never had. No data match it.
const unknownSum = 0

var (
	zeros = make([]byte, blockSize)
	// zeroSum is the checksum of a block of zeros. Unlike in package dirsync, a shorter last block of zeros has it too.
	zeroSum = xxhash.Sum64(zeros)
)

func sumOf(b []byte) uint64 {
	if bytes.Equal(b, zeros[:len(b)]) {
		return zeroSum
	}
	return xxhash.Sum64(b)
}

// blocksIn returns how many blocks a file of that size has.
func blocksIn(size int64) int64 { return (size + blockSize - 1) / blockSize }

// blocksInChunk returns how many blocks a file of that size has in the given chunk.
func blocksInChunk(size, chunkNum int64) int64 {
	remaining := blocksIn(size) - chunkNum*blocksPerChunk
	if remaining < 0 {
		return 0
	}
	return min(blocksPerChunk, remaining)
}

// sums are the checksums of the first blocks of a chunk. The remaining blocks are zeros.
type sums []uint64

func (s sums) at(i int64) uint64 {
	if i < int64(len(s)) {
		return s[i]
	}
	return zeroSum
}

// bytes returns the size of the blocks that are not zeros.
func (s sums) bytes() (n int64) {
	for _, sum := range s {
		if sum != zeroSum {
			n += blockSize
		}
	}
	return n
}

// digest is one checksum for a whole file. The zero digest is that of a file of zeros.
type digest uint64

// add adds the checksums of a chunk to the digest. Chunks must be added in ascending order.
func (d *digest) add(chunkNum int64, checksums sums) {
	input := checksums.encode()
	if len(input) == 0 {
		return
	}
	input = binary.AppendUvarint(input, uint64(*d))
	input = binary.AppendVarint(input, chunkNum)
	*d = digest(xxhash.Sum64(input))
}

// contentReader reads a file as if it had a given size. Bytes that it lacks read as zeros, even if the whole file is missing.
type contentReader struct {
	file       *os.File // nil if the file is missing
	size       int64    // the size that the file should have
	actualSize int64    // the size that it really has; negative if it is missing
}

func openContent(root *os.Root, name string, size int64) (*contentReader, error) {
	f, err := root.Open(name)
	if err != nil {
		return &contentReader{size: size, actualSize: -1}, ignoreNotExist(err)
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &contentReader{file: f, size: size, actualSize: info.Size()}, nil
}

func (c *contentReader) close() {
	if c.file != nil {
		_ = c.file.Close() // it was only read
	}
}

// read reads from offset into buf, up to the expected size of the file. Bytes that the file lacks read as zeros.
// readable is false if the disk reports an I/O error.
func (c *contentReader) read(buf []byte, offset int64) (data []byte, readable bool, err error) {
	remaining := max(0, c.size-offset)
	data = buf[:min(int64(len(buf)), remaining)]
	if c.file == nil {
		clear(data)
		return data, true, nil
	}

	n, err := c.file.ReadAt(data, offset)
	clear(data[n:])
	if errors.Is(err, syscall.EIO) {
		return data, false, nil
	}
	if errors.Is(err, io.EOF) {
		return data, true, nil
	}
	return data, true, err
}

// readBlock reads a block into buf, and reports whether it has the checksum wantSum.
func (c *contentReader) readBlock(buf []byte, blockNum int64, wantSum uint64) (data []byte, intact bool, err error) {
	data, readable, err := c.read(buf[:blockSize], blockNum*blockSize)
	return data, readable && sumOf(data) == wantSum, err
}

// sums reads a chunk into buf, which must be large enough, and returns its checksums. Blocks that cannot be read get the
// checksum unknownSum.
func (c *contentReader) sums(buf []byte, chunkNum int64) (sums, error) {
	data, readable, err := c.read(buf, chunkNum*chunkSize)
	checksums := make(sums, blocksIn(int64(len(data)))) // all are unknownSum at first
	if err != nil {
		return checksums, err
	}
	if !readable {
		err := c.sumReadableBlocks(buf, chunkNum, checksums)
		return checksums, err
	}

	for i := range checksums {
		start := i * blockSize
		end := min(start+blockSize, len(data))
		checksums[i] = sumOf(data[start:end])
	}
	return checksums, nil
}

// sumReadableBlocks rereads a chunk block by block after an I/O error, and sets the checksums of the readable blocks.
func (c *contentReader) sumReadableBlocks(buf []byte, chunkNum int64, checksums sums) error {
	for i := range checksums {
		offset := chunkNum*chunkSize + int64(i)*blockSize
		data, readable, err := c.read(buf[:blockSize], offset)
		if readable {
			checksums[i] = sumOf(data)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// chunkCount returns the number of chunks that the file should have.
func (c *contentReader) chunkCount() int64 { return (c.size + chunkSize - 1) / chunkSize }

// nextData returns the number of the first chunk from firstChunk on that is not a hole, or c.chunkCount() if there is none.
func (c *contentReader) nextData(firstChunk int64) int64 {
	end := c.chunkCount()
	if c.file == nil || firstChunk >= end {
		return end
	}

	offset, err := c.file.Seek(firstChunk*chunkSize, unix.SEEK_DATA)
	if errors.Is(err, syscall.ENXIO) {
		return end // no more data follows
	}
	if err != nil {
		return firstChunk // the file system does not report holes
	}
	return min(offset/chunkSize, end)
}

// nextDataOrMissing is like nextData, but also stops at the chunks that a file lacks because it is too short.
func (c *contentReader) nextDataOrMissing(firstChunk int64) int64 {
	nextData := c.nextData(firstChunk)
	if c.actualSize >= c.size {
		return nextData
	}
	nextMissing := max(firstChunk, c.firstMissingBlock()/blocksPerChunk)
	return min(nextData, nextMissing)
}

// firstMissingBlock returns the first block that the file lacks in whole or in part, or its block count if it lacks none.
func (c *contentReader) firstMissingBlock() int64 {
	if c.actualSize >= c.size {
		return blocksIn(c.size)
	}
	return max(0, c.actualSize) / blockSize
}

// eachChunk calls do with the checksums of all chunks that are not holes.
func (c *contentReader) eachChunk(buf []byte, do func(chunkNum int64, checksums sums) error) error {
	for chunkNum := c.nextData(0); chunkNum < c.chunkCount(); chunkNum = c.nextData(chunkNum + 1) {
		checksums, err := c.sums(buf, chunkNum)
		if err != nil {
			return err
		}
		if err := do(chunkNum, checksums); err != nil {
			return err
		}
	}
	return nil
}
