package dirsync

import (
	"fmt"

	"github.com/klauspost/compress/s2"
)

// A Compressor compresses and decompresses the data of steps. Database pages often shrink to a fifth, and compressing costs less than
// encrypting, sending and storing the rest. The data that a method returns are valid until the next call. The zero value is ready for
// use.
type Compressor struct{ buf []byte }

// Compress returns the step with compressed data, or unchanged if that would save less than an eighth.
func (c *Compressor) Compress(step Step) Step {
	if step.Packed > 0 { // already compressed
		return step
	}
	size := len(step.Data)
	if size == 0 || size > ioSize {
		return step
	}

	buf := c.buffer(s2.MaxEncodedLen(size))
	compressed := s2.Encode(buf, step.Data) //nolint:staticcheck // S2 is the format that other nodes expect
	savedBytes := size - len(compressed)
	if savedBytes > size/8 {
		step.Packed = size // the original size
		step.Data = compressed
	}
	return step
}

// Decompress returns the step as it was before Compress.
func (c *Compressor) Decompress(step Step) (Step, error) {
	if step.Packed == 0 { // not compressed
		return step, nil
	}

	size, err := s2.DecodedLen(step.Data)
	validSize := size == step.Packed && size <= ioSize
	if err != nil || !validSize {
		return step, fmt.Errorf("the compressed data for file %.300q at offset %d is damaged", step.Name, step.Offset)
	}

	step.Packed = 0
	step.Data, err = s2.Decode(c.buffer(size), step.Data)
	return step, err
}

func (c *Compressor) buffer(size int) []byte {
	if len(c.buf) < size {
		c.buf = make([]byte, size)
	}
	return c.buf
}

// Len returns how many bytes the step writes, after decompression.
func (s Step) Len() int64 { return int64(max(s.Packed, len(s.Data))) }
