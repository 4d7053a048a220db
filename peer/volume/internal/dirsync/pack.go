package dirsync

import (
	"fmt"

	"github.com/klauspost/compress/s2"
)

// A Compressor compresses the data of steps, and gives them back. Pages of a database often shrink to a fifth, and that costs less than
// to encrypt, send and store the rest. What a method returns is valid until the next call. The zero value is ready for use.
type Compressor struct{ buf []byte }

// Compress returns the step with compressed data, or as it is if that saves little.
func (p *Compressor) Compress(s Step) Step {
	if s.Packed > 0 || len(s.Data) == 0 || len(s.Data) > ioSize {
		return s
	}
	if packed := s2.Encode(p.buffer(s2.MaxEncodedLen(len(s.Data))), s.Data); len(packed) < len(s.Data)-len(s.Data)/8 {
		s.Packed, s.Data = len(s.Data), packed
	}
	return s
}

// Decompress returns the step as it was before Pack.
func (p *Compressor) Decompress(s Step) (Step, error) {
	if s.Packed == 0 {
		return s, nil
	}
	if n, err := s2.DecodedLen(s.Data); err != nil || n != s.Packed || n > ioSize {
		return s, fmt.Errorf("the data for %.300q at %d are damaged", s.Name, s.Offset)
	}
	data, err := s2.Decode(p.buffer(s.Packed), s.Data)
	s.Packed, s.Data = 0, data
	return s, err
}

func (p *Compressor) buffer(size int) []byte {
	if len(p.buf) < size {
		p.buf = make([]byte, size)
	}
	return p.buf
}

// Len returns how many bytes the step writes.
func (s Step) Len() int64 { return int64(max(s.Packed, len(s.Data))) }
