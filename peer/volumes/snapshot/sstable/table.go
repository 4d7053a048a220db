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
	last                 int    // the index of the page that is in cached
	cached               []byte
}

type page struct {
	first      []byte
	begin, end int64
}

// Open opens the table that ends at the offset end.
func Open(in io.ReaderAt, end int64) (*Table, error) {
	var trailer [trailerSize]byte
	end -= trailerSize
	if end < 0 {
		return nil, ErrNoTable
	}
	if err := readAt(in, trailer[:], end); err != nil {
		return nil, err
	}
	if string(trailer[3*8:]) != magic {
		return nil, ErrNoTable
	}
	at := [4]int64{3: end} // the offsets of the pages, the directory, the meta and the trailer
	for i := 2; i >= 0; i-- {
		n := binary.LittleEndian.Uint64(trailer[8*i:])
		if n > uint64(at[i+1]) {
			return nil, fmt.Errorf("%w: an index table is longer than its file", ErrDamaged)
		}
		at[i] = at[i+1] - int64(n)
	}
	t := &Table{Size: end + trailerSize - at[0], in: in, begin: at[0], dirAt: at[1], dirEnd: at[2]}
	var err error
	t.Meta, err = t.read(at[2], end)
	if err != nil {
		return nil, err
	}
	return t, nil
}

func readAt(in io.ReaderAt, b []byte, at int64) error {
	n, err := in.ReadAt(b, at)
	switch {
	case n == len(b):
		return nil
	case errors.Is(err, io.EOF), errors.Is(err, syscall.EIO):
		return fmt.Errorf("%w: %s", ErrDamaged, err.Error())
	}
	return err
}

// read reads a range of the file, verifies the checksum at its end, and returns the bytes before that.
func (t *Table) read(begin, end int64) ([]byte, error) {
	b := make([]byte, end-begin)
	if err := readAt(t.in, b, begin); err != nil {
		return nil, err
	}
	n := len(b) - sumSize
	if n < 0 || xxhash.Sum64(b[:n]) != binary.LittleEndian.Uint64(b[n:]) {
		return nil, fmt.Errorf("%w: an index table has a wrong checksum at offset %d", ErrDamaged, begin)
	}
	return b[:n], nil
}

var errMalformed = fmt.Errorf("%w: an index table is malformed", ErrDamaged)

// cut splits b after its first field, which is prefixed with its length as a uvarint.
func cut(b []byte) (field, rest []byte, err error) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, nil, errMalformed
	}
	end := n + int(size)
	return b[n:end:end], b[end:], nil
}

func (t *Table) readDirectory() error {
	if t.pages != nil {
		return nil
	}
	b, err := t.read(t.dirAt, t.dirEnd)
	if err != nil {
		return err
	}
	pages, at := []page{}, t.begin
	for len(b) > 0 {
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(t.dirAt-at) {
			return errMalformed
		}
		p := page{begin: at, end: at + int64(size)}
		p.first, b, err = cut(b[n:])
		if err != nil {
			return err
		}
		pages, at = append(pages, p), p.end
	}
	t.pages = pages
	return nil
}

// cursor iterates over the keys of a table. Its key is nil at the end.
type cursor struct {
	table      *Table
	rank       int    // the index of the table in its stack
	page       int    // the index of the next page to read
	rest       []byte // the unread bytes of the current page
	key, value []byte
}

// seek puts c at the first key that is not less than from.
func (c *cursor) seek(from []byte) error {
	t := c.table
	if err := t.readDirectory(); err != nil {
		return err
	}
	c.page = max(0, sort.Search(len(t.pages), func(i int) bool { return bytes.Compare(t.pages[i].first, from) > 0 })-1)
	for {
		if err := c.next(); err != nil || c.key == nil || bytes.Compare(c.key, from) >= 0 {
			return err
		}
	}
}

func (c *cursor) next() (err error) {
	for t := c.table; len(c.rest) == 0; c.page++ {
		if c.page == len(t.pages) {
			c.key = nil
			return nil
		}
		if t.cached == nil || t.last != c.page {
			t.cached, err = t.read(t.pages[c.page].begin, t.pages[c.page].end)
			if err != nil {
				return err
			}
			t.last = c.page
		}
		c.rest = t.cached
	}
	c.key, c.rest, err = cut(c.rest)
	if err == nil {
		c.value, c.rest, err = cut(c.rest)
	}
	return err
}
