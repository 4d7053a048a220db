package wire

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
)

const (
	// MaxFrame is the size of the largest frame, in bytes.
	MaxFrame = 1 << 20

	smallFrame = 64 << 10 // up to this size, the memory for a frame is reserved before its bytes arrive

	maxDepth = 32 // of nested lists and objects
)

// ErrFrame is wrapped by errors about a frame that exceeds its limits or cannot be decoded.
var ErrFrame = errors.New("malformed frame")

// Limits are the limits of a single frame. A few bytes of JSON can take a lot of memory once
// decoded, as in "[{},{}…", so the number of elements is limited too.
type Limits struct {
	Bytes    int // at most MaxFrame
	Elements int // number of commas outside strings
}

// ReadFrame reads one frame: its length as a varint, and then JSON. The error is io.EOF if there is
// no further frame.
func ReadFrame(r *bufio.Reader, most Limits) ([]byte, error) {
	b, err := ReadBytes(r, most)
	if err != nil {
		return nil, err
	}
	return b, checkJSON(b, most.Elements)
}

// ReadBytes reads a frame that need not be JSON. The memory for a large frame is reserved as the
// bytes arrive, not according to the length that the peer claims.
func ReadBytes(r *bufio.Reader, most Limits) ([]byte, error) { return ReadBytesInto(nil, r, most) }

// ReadBytesInto is like ReadBytes, and reuses the memory of b.
func ReadBytesInto(b []byte, r *bufio.Reader, most Limits) ([]byte, error) {
	length, err := binary.ReadUvarint(r)
	if err != nil {
		return nil, err
	}
	if length > uint64(most.Bytes) {
		return nil, fmt.Errorf("%w: %d bytes, at most %d are allowed", ErrFrame, length, most.Bytes)
	}

	if length <= smallFrame {
		b = slices.Grow(b[:0], int(length))[:length]
		_, err := io.ReadFull(r, b)
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return b, err
	}

	b, err = io.ReadAll(io.LimitReader(r, int64(length)))
	if err == nil && uint64(len(b)) < length {
		err = io.ErrUnexpectedEOF
	}
	return b, err
}

// Unmarshal is json.Unmarshal with short errors. Those of encoding/json quote all of the text that
// they cannot read, and errors are logged, shown to users, and sent to peers.
func Unmarshal(b []byte, v any) error {
	if err := json.Unmarshal(b, v); err != nil {
		return fmt.Errorf("%.200s", err.Error())
	}
	return nil
}

// checkJSON checks the number of elements and the depth of b without decoding it. It does not check
// that b is valid JSON.
func checkJSON(b []byte, most int) error {
	elements := 0
	depth := 0
	quoted := false
	for i := 0; i < len(b); i++ {
		c := b[i]
		switch {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case quoted:
		case c == ',':
			elements++
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		}
		if elements > most || depth > maxDepth {
			return fmt.Errorf("%w: more than %d elements, or deeper than %d", ErrFrame, most, maxDepth)
		}
	}
	return nil
}
