// Package sstable keeps sorted keys and their values in a file that never changes, as the tables of LevelDB do. Reading takes
// little memory however large the file is, and all that is read is checked against a checksum.
//
// A table is the end of its file, so something else may come before it:
//
//	pages       keys and values, each with its length before it
//	directory   the length and the first key of each page
//	meta        what the writer has to say of the table as a whole
//	trailer     the lengths of these three parts, and a magic number
//
// Each page, the directory and the meta end with their checksum. An empty value says that the key was deleted, see [Stack].
package sstable

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sort"
	"syscall"

	"github.com/cespare/xxhash/v2"
)

const (
	magic       = "orchtbl1"
	trailerSize = 3*8 + 8
	sumSize     = 8
)

// ErrDamaged says that what was read is not what was written.
var ErrDamaged = errors.New("the copy is damaged")

// ErrNoTable is returned by Open for a file that does not end with the trailer of a table. It wraps ErrDamaged.
var ErrNoTable = fmt.Errorf("%w: a file is truncated", ErrDamaged)

// Table is an sstable that is open for reading. It is not safe for concurrent use.
type Table struct {
	Meta []byte // the metadata that was given to [Writer.Close]
	Size int64  // the size of the table, in bytes

	in                   io.ReaderAt
	begin, dirAt, dirEnd int64  // file offsets: the first page, and both ends of the directory
	pages                []page // nil until the directory is needed
	cachedPage           int    // the index of the page that is in cached
	cached               []byte
}

type page struct {
	first      []byte
	begin, end int64
}

// Open opens the table that ends at the offset end.
func Open(in io.ReaderAt, end int64) (*Table, error) {
	trailerAt := end - trailerSize
	lengths, err := readTrailer(in, trailerAt)
	if err != nil {
		return nil, err
	}

	// Each part ends where the next one begins.
	metaAt, err := startOfPart(trailerAt, lengths.meta)
	if err != nil {
		return nil, err
	}
	dirAt, err := startOfPart(metaAt, lengths.directory)
	if err != nil {
		return nil, err
	}
	begin, err := startOfPart(dirAt, lengths.pages)
	if err != nil {
		return nil, err
	}

	table := &Table{Size: end - begin, in: in, begin: begin, dirAt: dirAt, dirEnd: metaAt}
	table.Meta, err = table.read(metaAt, trailerAt)
	if err != nil {
		return nil, err
	}
	return table, nil
}

// partLengths has the lengths of a table's parts, in bytes.
type partLengths struct{ pages, directory, meta uint64 }

// readTrailer reads the trailer at an offset. The error is ErrNoTable if there is none.
func readTrailer(in io.ReaderAt, offset int64) (partLengths, error) {
	if offset < 0 {
		return partLengths{}, ErrNoTable
	}
	var trailer [trailerSize]byte
	if err := readAt(in, trailer[:], offset); err != nil {
		return partLengths{}, err
	}
	if string(trailer[24:]) != magic {
		return partLengths{}, ErrNoTable
	}

	return partLengths{
		pages:     binary.LittleEndian.Uint64(trailer[0:8]),
		directory: binary.LittleEndian.Uint64(trailer[8:16]),
		meta:      binary.LittleEndian.Uint64(trailer[16:24]),
	}, nil
}

// startOfPart returns the offset at which a part of a table begins, given its end and its length.
func startOfPart(end int64, length uint64) (int64, error) {
	if length > uint64(end) {
		return 0, fmt.Errorf("%w: an index table is longer than its file", ErrDamaged)
	}
	return end - int64(length), nil
}

// readAt fills buf from an offset. The error is an ErrDamaged if the file is too short, or the disk reports an I/O error.
func readAt(in io.ReaderAt, buf []byte, offset int64) error {
	n, err := in.ReadAt(buf, offset)
	if n == len(buf) {
		return nil
	}
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.EIO) {
		return fmt.Errorf("%w: %s", ErrDamaged, err.Error())
	}
	return err
}

// read reads a range of the file, verifies the checksum at its end, and returns the bytes before that.
func (t *Table) read(begin, end int64) ([]byte, error) {
	buf := make([]byte, end-begin)
	if err := readAt(t.in, buf, begin); err != nil {
		return nil, err
	}

	data, ok := cutChecksum(buf)
	if !ok {
		return nil, fmt.Errorf("%w: an index table has a wrong checksum at offset %d", ErrDamaged, begin)
	}
	return data, nil
}

// cutChecksum returns buf without the checksum at its end, and whether that checksum is right.
func cutChecksum(buf []byte) ([]byte, bool) {
	if len(buf) < sumSize {
		return nil, false
	}
	data := buf[:len(buf)-sumSize]
	storedSum := binary.LittleEndian.Uint64(buf[len(data):])
	return data, xxhash.Sum64(data) == storedSum
}

var errMalformed = fmt.Errorf("%w: an index table is malformed", ErrDamaged)

// cutField splits b after its first field, which is prefixed with its length as a uvarint.
func cutField(b []byte) (field, rest []byte, err error) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, nil, errMalformed
	}
	end := n + int(size)
	return b[n:end:end], b[end:], nil
}

// readDirectory loads t.pages, unless that has been done.
func (t *Table) readDirectory() error {
	if t.pages != nil {
		return nil
	}
	directory, err := t.read(t.dirAt, t.dirEnd)
	if err != nil {
		return err
	}

	// Each entry has the size of a page, and then its first key.
	pages := []page{}
	offset := t.begin
	for len(directory) > 0 {
		size, n := binary.Uvarint(directory)
		if n <= 0 {
			return errMalformed
		}
		if size > uint64(t.dirAt-offset) { // the page would overlap the directory
			return errMalformed
		}
		firstKey, rest, err := cutField(directory[n:])
		if err != nil {
			return err
		}

		end := offset + int64(size)
		pages = append(pages, page{first: firstKey, begin: offset, end: end})
		offset = end
		directory = rest
	}
	t.pages = pages
	return nil
}

// findPage returns the index of the last page whose first key is not greater than key, or 0 if there is none.
func (t *Table) findPage(key []byte) int {
	firstGreater := sort.Search(len(t.pages), func(i int) bool {
		return bytes.Compare(t.pages[i].first, key) > 0
	})
	return max(0, firstGreater-1)
}

// readPage returns the content of a page. It caches the page that was read last.
func (t *Table) readPage(index int) ([]byte, error) {
	if t.cached != nil && t.cachedPage == index {
		return t.cached, nil
	}

	var err error
	t.cached, err = t.read(t.pages[index].begin, t.pages[index].end)
	if err != nil {
		return nil, err
	}
	t.cachedPage = index
	return t.cached, nil
}

// cursor iterates over the keys of a table. Its key is nil at the end.
type cursor struct {
	table      *Table
	rank       int    // the index of the table in its stack
	page       int    // the index of the next page to read
	rest       []byte // the unread bytes of the current page
	key, value []byte
}

// seek moves the cursor to the first key that is not less than target.
func (c *cursor) seek(target []byte) error {
	if err := c.table.readDirectory(); err != nil {
		return err
	}

	c.page = c.table.findPage(target)
	for {
		if err := c.next(); err != nil {
			return err
		}
		if c.key == nil { // the end of the table
			return nil
		}
		if bytes.Compare(c.key, target) >= 0 {
			return nil
		}
	}
}

// next moves the cursor to the next key. At the end of the table, it sets the key to nil.
func (c *cursor) next() error {
	for len(c.rest) == 0 {
		if c.page == len(c.table.pages) {
			c.key = nil
			return nil
		}
		content, err := c.table.readPage(c.page)
		if err != nil {
			return err
		}
		c.rest = content
		c.page++
	}

	var err error
	c.key, c.rest, err = cutField(c.rest)
	if err != nil {
		return err
	}
	c.value, c.rest, err = cutField(c.rest)
	return err
}
