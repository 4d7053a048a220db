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

var errMalformedValue = fmt.Errorf("%w: an index table has a malformed value", ErrDamaged)

func nameKey(name string) []byte { return append([]byte{nameKind}, name...) }

func idKey(kind byte, id uint64) []byte {
	key := make([]byte, 0, partKeySize)
	key = append(key, kind)
	return binary.BigEndian.AppendUint64(key, id)
}

func partKey(kind byte, id uint64, n int64) []byte {
	return binary.BigEndian.AppendUint64(idKey(kind, id), uint64(n))
}

// splitKey returns the file ID in a key, and the block or chunk number. The number is -1 if the key has only an ID.
func splitKey(key []byte) (id uint64, number int64, err error) {
	if len(key) != idKeySize && len(key) != partKeySize {
		return 0, 0, errMalformedValue
	}

	id = binary.BigEndian.Uint64(key[1:]) // the first byte is the kind
	if len(key) == idKeySize {
		return id, -1, nil
	}

	part := binary.BigEndian.Uint64(key[idKeySize:])
	if part > maxFileSize/blockSize {
		return 0, 0, errMalformedValue
	}
	return id, int64(part), nil
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// readNumbers decodes one uvarint from the beginning of b into each of numbers, and returns the rest of b.
func readNumbers(b []byte, numbers ...*uint64) ([]byte, error) {
	rest := b
	for _, number := range numbers {
		value, length := binary.Uvarint(rest)
		if length <= 0 {
			return nil, errMalformedValue
		}
		*number = value
		rest = rest[length:]
	}
	return rest, nil
}

func bit(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

// encodeEntry encodes an Entry as a table value. The zero Entry stands for a deleted path, and becomes the empty value.
func encodeEntry(entry dirsync.Entry) []byte {
	if entry == (dirsync.Entry{}) {
		return nil
	}

	value := make([]byte, 0, 48)
	value = appendNumbers(value, entry.ID, uint64(entry.Mode), uint64(entry.UID), uint64(entry.GID))
	value = appendNumbers(value, uint64(entry.Size), uint64(entry.Modified), entry.Device, uint64(len(entry.Link)))
	value = append(value, entry.Link...)
	return append(value, entry.Extended...)
}

// decodeEntry decodes a table value that encodeEntry has written.
func decodeEntry(value []byte) (dirsync.Entry, error) {
	var id, mode, uid, gid, size, modified, device, linkLen uint64
	rest, err := readNumbers(value, &id, &mode, &uid, &gid, &size, &modified, &device, &linkLen)
	if err != nil {
		return dirsync.Entry{}, err
	}
	if linkLen > uint64(len(rest)) {
		return dirsync.Entry{}, errMalformedValue
	}

	return dirsync.Entry{
		ID:       id,
		Mode:     fs.FileMode(mode),
		UID:      uint32(uid),
		GID:      uint32(gid),
		Size:     int64(size),
		Modified: int64(modified),
		Device:   device,
		Link:     string(rest[:linkLen]),
		Extended: string(rest[linkLen:]),
	}, nil
}

// file is what an index stores about a regular file besides its checksums. The zero value stands for a file that does not exist.
type file struct {
	exists      bool
	size        int64
	noChecksums bool // the file has no checksums yet
}

func (f file) encode() []byte {
	if !f.exists {
		return nil
	}
	return appendNumbers(nil, uint64(f.size), bit(f.noChecksums))
}

// decodeFile decodes a table value that file.encode has written. The empty value is a file that does not exist.
func decodeFile(value []byte) (file, error) {
	if len(value) == 0 {
		return file{}, nil
	}

	var size, unsummed uint64
	if _, err := readNumbers(value, &size, &unsummed); err != nil {
		return file{}, err
	}
	if size > maxFileSize {
		return file{}, errMalformedValue
	}
	return file{exists: true, size: int64(size), noChecksums: unsummed != 0}, nil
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
	if len(b)%8 != 0 || len(b) > 8*blocksPerChunk {
		return nil, errMalformedValue
	}
	s := make(sums, len(b)/8)
	for i := range s {
		s[i] = binary.LittleEndian.Uint64(b[8*i:])
	}
	return s, nil
}
