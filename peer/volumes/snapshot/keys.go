package snapshot

import (
	"encoding/binary"
	"fmt"
	"io/fs"
	"slices"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// The first byte of a key in an index or an undo record says what its value is. Numbers in keys are big-endian, so that they sort.
const (
	dataKind = 'd' // with file ID and block number: the old data of a block. Only in undo records
	fileKind = 'f' // with file ID: a file. With file ID and chunk number: the checksums of that chunk
	nameKind = 'n' // with a path: a dirsync.Entry
	undoKind = 'u' // with file ID: an undo. Only in undo records
)

const (
	idKeySize   = 1 + 8
	partKeySize = idKeySize + 8
)

var errValue = fmt.Errorf("%w: an index table has a malformed value", ErrDamaged)

func nameKey(name string) []byte { return append([]byte{nameKind}, name...) }

func idKey(kind byte, id uint64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, partKeySize), kind), id)
}

func partKey(kind byte, id uint64, n int64) []byte {
	return binary.BigEndian.AppendUint64(idKey(kind, id), uint64(n))
}

// splitKey returns the file ID in a key, and the block or chunk number n. n is negative if the key has only an ID.
func splitKey(key []byte) (id uint64, n int64, err error) {
	switch len(key) {
	case idKeySize:
		return binary.BigEndian.Uint64(key[1:]), -1, nil
	case partKeySize:
		if n := binary.BigEndian.Uint64(key[idKeySize:]); n <= maxFileSize/block {
			return binary.BigEndian.Uint64(key[1:]), int64(n), nil
		}
	}
	return 0, 0, errValue
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// readNumbers fills numbers with uvarints from the beginning of b, and returns the rest of b.
func readNumbers(b []byte, numbers []uint64) (rest []byte, err error) {
	for i := range numbers {
		value, n := binary.Uvarint(b)
		if n <= 0 {
			return nil, errValue
		}
		numbers[i], b = value, b[n:]
	}
	return b, nil
}

func bit(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

// encodeEntry encodes an Entry as a table value. The zero Entry stands for a deleted path, and becomes the empty value.
func encodeEntry(e dirsync.Entry) []byte {
	if e == (dirsync.Entry{}) {
		return nil
	}
	b := appendNumbers(make([]byte, 0, 48),
		e.ID, uint64(e.Mode), uint64(e.UID), uint64(e.GID), uint64(e.Size), uint64(e.Modified), e.Device, uint64(len(e.Link)))
	return append(append(b, e.Link...), e.Extended...)
}

func decodeEntry(b []byte) (dirsync.Entry, error) {
	var n [8]uint64
	b, err := readNumbers(b, n[:])
	if err != nil || n[7] > uint64(len(b)) {
		return dirsync.Entry{}, errValue
	}
	return dirsync.Entry{
		ID: n[0], Mode: fs.FileMode(n[1]), UID: uint32(n[2]), GID: uint32(n[3]), Size: int64(n[4]), Modified: int64(n[5]), Device: n[6],
		Link: string(b[:n[7]]), Extended: string(b[n[7]:]),
	}, nil
}

// file is what an index stores about a regular file besides its checksums. The zero value stands for a file that does not exist.
type file struct {
	exists   bool
	size     int64
	unsummed bool // the file has no checksums yet
}

func (f file) encode() []byte {
	if !f.exists {
		return nil
	}
	return appendNumbers(nil, uint64(f.size), bit(f.unsummed))
}

func decodeFile(b []byte) (file, error) {
	if len(b) == 0 {
		return file{}, nil
	}
	var n [2]uint64
	if _, err := readNumbers(b, n[:]); err != nil || n[0] > maxFileSize {
		return file{}, errValue
	}
	return file{exists: true, size: int64(n[0]), unsummed: n[1] != 0}, nil
}

// encode encodes the checksums as a table value, without trailing blocks of zeros. So a hole takes no room in the index.
func (s sums) encode() (b []byte) {
	for len(s) > 0 && s[len(s)-1] == zeroSum {
		s = s[:len(s)-1]
	}
	b = slices.Grow(b, 8*len(s))
	for _, sum := range s {
		b = binary.LittleEndian.AppendUint64(b, sum)
	}
	return b
}

func decodeSums(b []byte) (sums, error) {
	if len(b)%8 != 0 || len(b) > 8*chunkBlocks {
		return nil, errValue
	}
	s := make(sums, len(b)/8)
	for i := range s {
		s[i] = binary.LittleEndian.Uint64(b[8*i:])
	}
	return s, nil
}
