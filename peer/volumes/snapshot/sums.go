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
	block       = 8 << 10 // the bytes that share one checksum, as in package dirsync
	chunkBlocks = 128     // the blocks whose checksums are stored under one key
	chunk       = chunkBlocks * block
	maxFileSize = 1 << 60 // the limit for a file's size, so that no offset overflows
)

// unknown is the checksum of a block whose true content the replica never had. No data match it.
const unknown = 0

var (
	zeros = make([]byte, block)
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
func blocksIn(size int64) int64 { return (size + block - 1) / block }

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
			n += block
		}
	}
	return n
}

// digest is one checksum for a whole file. The zero digest is that of a file of zeros.
type digest uint64

// add adds the checksums of chunk n to the digest. Chunks must be added in ascending order.
func (d *digest) add(n int64, s sums) {
	if b := s.encode(); len(b) > 0 {
		*d = digest(xxhash.Sum64(binary.AppendVarint(binary.AppendUvarint(b, uint64(*d)), n)))
	}
}

// content reads a file as if it had a given size. Bytes that it lacks read as zeros, even if the whole file is missing.
type content struct {
	file *os.File // nil if the file is missing
	size int64    // the size that the file should have
	has  int64    // the size that it really has; negative if it is missing
}

func openContent(root *os.Root, name string, size int64) (*content, error) {
	f, err := root.Open(name)
	if err != nil {
		return &content{size: size, has: -1}, unlessMissing(err)
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &content{file: f, size: size, has: info.Size()}, nil
}

func (c *content) close() {
	if c.file != nil {
		_ = c.file.Close() // it was only read
	}
}

// read reads from offset into buf, up to the expected size of the file. ok is false if the disk reports an I/O error.
func (c *content) read(buf []byte, offset int64) (b []byte, ok bool, err error) {
	b = buf[:max(0, min(int64(len(buf)), c.size-offset))]
	n := 0
	if c.file != nil {
		n, err = c.file.ReadAt(b, offset)
	}
	clear(b[n:])
	if errors.Is(err, syscall.EIO) {
		return b, false, nil
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b, true, err
}

// block reads block n into buf, and reports whether it has the checksum want.
func (c *content) block(buf []byte, n int64, want uint64) (b []byte, good bool, err error) {
	b, ok, err := c.read(buf[:block], n*block)
	return b, ok && sumOf(b) == want, err
}

// sums reads chunk n into buf, which must hold a chunk, and returns its checksums. Blocks with an I/O error get the checksum unknown.
func (c *content) sums(buf []byte, n int64) (sums, error) {
	all, whole, err := c.read(buf, n*chunk)
	out := make(sums, blocksIn(int64(len(all))))
	for i := 0; i < len(out) && err == nil; i++ {
		b, ok := all[i*block:min(len(all), (i+1)*block)], whole
		if !ok {
			b, ok, err = c.read(b, n*chunk+int64(i)*block)
		}
		if ok {
			out[i] = sumOf(b)
		}
	}
	return out, err
}

// end returns the number of chunks that the file should have.
func (c *content) end() int64 { return (c.size + chunk - 1) / chunk }

// nextData returns the number of the first chunk from n on that is not a hole, or c.end() if there is none.
func (c *content) nextData(n int64) int64 {
	if c.file == nil || n >= c.end() {
		return c.end()
	}
	at, err := c.file.Seek(n*chunk, unix.SEEK_DATA)
	switch {
	case errors.Is(err, syscall.ENXIO):
		return c.end()
	case err != nil: // the file system does not report holes
		return n
	}
	return min(at/chunk, c.end())
}

// each calls do with the checksums of all chunks that are not holes.
func (c *content) each(buf []byte, do func(n int64, s sums) error) error {
	for n := c.nextData(0); n < c.end(); n = c.nextData(n + 1) {
		s, err := c.sums(buf, n)
		if err == nil {
			err = do(n, s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
