package sstable

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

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
	w.keys++
	if w.keys == 1 {
		w.first = append(w.first[:0], key...)
	}
	w.page = appendField(appendField(w.page, key), value)
	if len(w.page) < pageSize && w.keys < pageKeys {
		return nil
	}
	return w.endPage()
}

func appendField(b, field []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
}

func seal(b []byte) []byte { return binary.LittleEndian.AppendUint64(b, xxhash.Sum64(b)) }

func (w *Writer) endPage() error {
	if w.keys == 0 {
		return nil
	}
	w.page = seal(w.page)
	w.directory = appendField(binary.AppendUvarint(w.directory, uint64(len(w.page))), w.first)
	w.written += uint64(len(w.page))
	_, err := w.out.Write(w.page)
	w.page, w.keys = w.page[:0], 0
	return err
}

// Close finishes the table, with meta as its [Table.Meta]. It does not close the underlying writer.
func (w *Writer) Close(meta []byte) error {
	failure := w.endPage()
	directory := seal(w.directory)
	meta = seal(bytes.Clone(meta))
	end := bytes.Join([][]byte{directory, meta}, nil)
	for _, n := range []uint64{w.written, uint64(len(directory)), uint64(len(meta))} {
		end = binary.LittleEndian.AppendUint64(end, n)
	}
	_, err := w.out.Write(append(end, magic...))
	return errors.Join(failure, err)
}
