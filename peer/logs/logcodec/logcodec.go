// Package logcodec is the compact binary form of a task's log lines, in which nodes send and store them.
//
// A line consists of a byte of flags, its time, the length of its text, and the text. The time is a varint of nanoseconds since the line
// before, or since 1970 for the first line. Package logcopy stores this form on disk, so it must stay readable.
package logcodec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// The flags of a line.
const (
	stderrFlag = 1 << iota
	partialFlag
)

// A Batch is a sequence of encoded lines. Its zero value is empty.
type Batch struct {
	Bytes []byte
	last  int64 // the time of the last line, in Unix nanoseconds
}

// Add appends the time, stream and text of a line, and whether it is partial.
func (b *Batch) Add(line api.LogLine) {
	var flags byte
	if line.Stream == "stderr" {
		flags |= stderrFlag
	}
	if line.Partial {
		flags |= partialFlag
	}

	at := line.Time.UnixNano()
	b.Bytes = append(b.Bytes, flags)
	b.Bytes = binary.AppendVarint(b.Bytes, at-b.last)
	b.Bytes = binary.AppendUvarint(b.Bytes, uint64(len(line.Line)))
	b.Bytes = append(b.Bytes, line.Line...)
	b.last = at
}

// A Reader is the input of [Decode].
type Reader interface {
	io.Reader
	io.ByteReader
}

// Decode calls each for the lines of a batch. It returns the first error of each.
func Decode(r Reader, each func(api.LogLine) error) error {
	var at int64
	var text []byte
	for {
		flags, err := r.ReadByte()
		if errors.Is(err, io.EOF) {
			return nil
		}

		elapsed, timeErr := binary.ReadVarint(r)
		size, sizeErr := binary.ReadUvarint(r)
		if err := errors.Join(err, timeErr, sizeErr); err != nil {
			return fmt.Errorf("damaged log: %w", err)
		}
		if size > runtime.MaxLogLine {
			return fmt.Errorf("damaged log: a line has %d bytes", size)
		}

		text = append(text[:0], make([]byte, size)...)
		if _, err := io.ReadFull(r, text); err != nil {
			return fmt.Errorf("damaged log: %w", err)
		}

		at += elapsed
		line := api.LogLine{Time: time.Unix(0, at).UTC(), Stream: "stdout", Line: string(text), Partial: flags&partialFlag != 0}
		if flags&stderrFlag != 0 {
			line.Stream = "stderr"
		}
		if err := each(line); err != nil {
			return err
		}
	}
}
