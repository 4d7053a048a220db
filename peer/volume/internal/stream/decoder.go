package stream

import (
	"bytes"
	"encoding/gob"
	"io"
	"reflect"
)

// maxKeptBuffer is the most bytes that a Decoder keeps for the next value.
const maxKeptBuffer = 4 << 20

// Decoder reads a gob stream from another node. Package gob makes room for all the entries that a map announces before it
// reads one, so a few bytes could use up the memory of the machine. A Decoder first reads each value without keeping it,
// which fails if an entry is missing.
type Decoder struct {
	check  *gob.Decoder
	read   bytes.Buffer // what check has read, and decode has not
	decode *gob.Decoder
}

// NewDecoder returns a Decoder that reads from r. It may read ahead.
func NewDecoder(r io.Reader) *Decoder {
	d := &Decoder{}
	d.check, d.decode = gob.NewDecoder(io.TeeReader(r, &d.read)), gob.NewDecoder(&d.read)
	return d
}

// Decode reads the next value into what v points to. The Decoder is of no use after an error.
func (d *Decoder) Decode(v any) error {
	if err := d.check.DecodeValue(reflect.Value{}); err != nil {
		return err
	}
	err := d.decode.Decode(v)
	if d.read.Cap() > maxKeptBuffer {
		d.read = *bytes.NewBuffer(bytes.Clone(d.read.Bytes()))
	}
	return err
}
