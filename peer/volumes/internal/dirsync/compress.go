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
func (c *Compressor) Compress(s Step) Step {
	if s.Packed > 0 || len(s.Data) == 0 || len(s.Data) > ioSize {
		return s
	}
	if packed := s2.Encode(c.buffer(s2.MaxEncodedLen(len(s.Data))), s.Data); len(packed) < len(s.Data)-len(s.Data)/8 {
		s.Packed, s.Data = len(s.Data), packed
	}
	return s
}

// Decompress returns the step as it was before Compress.
func (c *Compressor) Decompress(s Step) (Step, error) {
	if s.Packed == 0 {
		return s, nil
	}
	if n, err := s2.DecodedLen(s.Data); err != nil || n != s.Packed || n > ioSize {
		return s, fmt.Errorf("the data for %.300q at offset %d is damaged", s.Name, s.Offset)
	}
	data, err := s2.Decode(c.buffer(s.Packed), s.Data)
	s.Packed, s.Data = 0, data
	return s, err
}

func (c *Compressor) buffer(size int) []byte {
	if len(c.buf) < size {
		c.buf = make([]byte, size)
	}
	return c.buf
}

// Len returns how many bytes the step writes, after decompression.
func (s Step) Len() int64 { return int64(max(s.Packed, len(s.Data))) }
