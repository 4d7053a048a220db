package stream

import (
	"bytes"
	"encoding/gob"
	"io"
	"reflect"
)

// maxKeptBuffer is the largest buffer, in bytes, that a Decoder keeps between two values.
const maxKeptBuffer = 4 << 20

// Decoder reads a gob stream from another node. Package gob allocates all the entries that a map announces before it reads any, so a few
// bytes could exhaust the machine's memory. A Decoder therefore reads each value twice: first it discards it, which fails if an entry is
// missing, and only then it decodes it.
type Decoder struct {
	check  *gob.Decoder
	read   bytes.Buffer // the bytes that check has consumed and decode has not
	decode *gob.Decoder
}

// NewDecoder returns a Decoder that reads from r. It may read ahead.
func NewDecoder(r io.Reader) *Decoder {
	d := &Decoder{}
	d.check = gob.NewDecoder(io.TeeReader(r, &d.read))
	d.decode = gob.NewDecoder(&d.read)
	return d
}

// Decode reads the next value into what v points to. The Decoder is unusable after an error.
func (d *Decoder) Decode(v any) error {
	// The first pass validates and discards the value. It leaves the bytes in d.read for the second pass.
	if err := d.check.DecodeValue(reflect.Value{}); err != nil {
		return err
	}
	err := d.decode.Decode(v)

	// Shrink the buffer after a large value.
	if d.read.Cap() > maxKeptBuffer {
		unread := bytes.Clone(d.read.Bytes())
		d.read = *bytes.NewBuffer(unread)
	}
	return err
}
