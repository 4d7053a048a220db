package sstable

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// A page ends when it has pageSize bytes or pageKeys keys, since a lookup reads a whole page and compares its keys one by one.
const (
	pageSize = 32 << 10
	pageKeys = 128
)

// Writer writes a table. It buffers each page itself.
type Writer struct {
	out             io.Writer
	page, directory []byte
	first, last     []byte // the first key of the current page, and the last key that was added
	keys            int    // the number of keys in the current page
	written         uint64 // the bytes in all finished pages
}

// NewWriter returns a Writer that writes a table to out.
func NewWriter(out io.Writer) *Writer { return &Writer{out: out} }

// Add adds a key, which must not be empty and must be greater than the previous one. It retains neither key nor value.
func (w *Writer) Add(key, value []byte) error {
	if bytes.Compare(key, w.last) <= 0 {
		return fmt.Errorf("index key %.300q is out of order after %.300q", key, w.last)
	}
	w.last = append(w.last[:0], key...)
	if w.keys == 0 {
		w.first = append(w.first[:0], key...)
	}

	w.page = appendField(w.page, key)
	w.page = appendField(w.page, value)
	w.keys++

	if len(w.page) >= pageSize || w.keys >= pageKeys {
		return w.endPage()
	}
	return nil
}

func appendField(b, field []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
}

func appendChecksum(b []byte) []byte { return binary.LittleEndian.AppendUint64(b, xxhash.Sum64(b)) }

// endPage adds the current page to the directory, writes it, and starts a new one. It does nothing if the page is empty.
func (w *Writer) endPage() error {
	if w.keys == 0 {
		return nil
	}

	w.page = appendChecksum(w.page)
	size := uint64(len(w.page))
	w.directory = binary.AppendUvarint(w.directory, size)
	w.directory = appendField(w.directory, w.first)
	w.written += size

	_, err := w.out.Write(w.page)
	w.page = w.page[:0]
	w.keys = 0
	return err
}

// Close finishes the table, with meta as its [Table.Meta]. It does not close the underlying writer.
func (w *Writer) Close(meta []byte) error {
	pageErr := w.endPage()

	directoryPart := appendChecksum(w.directory)
	metaPart := appendChecksum(bytes.Clone(meta))
	tail := slices.Concat(directoryPart, metaPart)

	// The trailer has the lengths of the three parts, and the magic number.
	tail = binary.LittleEndian.AppendUint64(tail, w.written)
	tail = binary.LittleEndian.AppendUint64(tail, uint64(len(directoryPart)))
	tail = binary.LittleEndian.AppendUint64(tail, uint64(len(metaPart)))
	tail = append(tail, magic...)

	_, err := w.out.Write(tail)
	return errors.Join(pageErr, err)
}
