package sstable

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/cespare/xxhash/v2"
)

// A page ends when it has so many bytes, or so many keys: a look-up reads it all, and compares each key.
const (
	pageSize = 32 << 10
	pageKeys = 128
)

// Writer writes a table. It needs no buffer before it.
type Writer struct {
	out             io.Writer
	page, directory []byte
	first, last     []byte // keys: of the page, and of the table so far
	keys            int    // in the page
	written         uint64 // bytes of all pages
}

// NewWriter begins a table.
func NewWriter(out io.Writer) *Writer { return &Writer{out: out} }

// Add adds a key, which must be greater than the one before, and not empty. It keeps neither key nor value.
func (w *Writer) Add(key, value []byte) error {
	if bytes.Compare(key, w.last) <= 0 {
		return fmt.Errorf("the key %.300q of a table comes after %.300q", key, w.last)
	}
	w.last = append(w.last[:0], key...)
	if w.keys++; w.keys == 1 {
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

// Close ends the table, with what [Table.Meta] is to have. It does not close what the table is written to.
func (w *Writer) Close(meta []byte) error {
	fault := w.endPage()
	directory, meta := seal(w.directory), seal(bytes.Clone(meta))
	end := bytes.Join([][]byte{directory, meta}, nil)
	for _, n := range []uint64{w.written, uint64(len(directory)), uint64(len(meta))} {
		end = binary.LittleEndian.AppendUint64(end, n)
	}
	_, err := w.out.Write(append(end, magic...))
	return errors.Join(fault, err)
}
