package snapshot

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"sync"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// A delta file has each step as six varints, followed by its name and its data. It does not use gob, which would allocate for each step:
// a database causes tens of thousands in a minute.

// maxStepBytes is the limit for the name and data of one step together.
const maxStepBytes = 1 << 20

// stepBuffers has buffers for one step. Clearing a new one would take longer than reading a small delta.
var stepBuffers = sync.Pool{New: func() any { return new([maxStepBytes]byte) }}

// writeStep appends a step to a delta file, with only the fields that a copy needs.
func writeStep(out *bufio.Writer, step dirsync.Step) error {
	header := out.AvailableBuffer()
	header = binary.AppendVarint(header, int64(step.Do))
	header = binary.AppendVarint(header, step.Offset)
	header = binary.AppendVarint(header, step.Entry.Size)
	header = binary.AppendVarint(header, int64(step.Packed))
	header = binary.AppendVarint(header, int64(len(step.Name)))
	header = binary.AppendVarint(header, int64(len(step.Data)))
	header = append(header, step.Name...)

	_, _ = out.Write(header) // an error is sticky, so the next Write returns it
	_, err := out.Write(step.Data)
	return err
}

// readStep reads one step of a delta file. Its data point into buf. The error is io.EOF if the file ends before the step begins.
func readStep(in *bufio.Reader, buf []byte) (dirsync.Step, error) {
	if _, err := in.Peek(1); err != nil {
		return dirsync.Step{}, err
	}

	var operation, offset, size, packed, nameLen, dataLen int64
	if err := readVarints(in, &operation, &offset, &size, &packed, &nameLen, &dataLen); err != nil {
		return dirsync.Step{}, unexpectedIfEOF(err)
	}
	if nameLen < 0 || dataLen < 0 || nameLen > int64(len(buf))-dataLen {
		return dirsync.Step{}, errors.New("a copy operation is too large")
	}

	payload := buf[:nameLen+dataLen]
	if _, err := io.ReadFull(in, payload); err != nil {
		return dirsync.Step{}, unexpectedIfEOF(err)
	}
	return dirsync.Step{
		Do:     dirsync.Do(operation),
		Offset: offset,
		Entry:  dirsync.Entry{Size: size},
		Packed: int(packed),
		Name:   string(payload[:nameLen]),
		Data:   payload[nameLen:],
	}, nil
}

// readVarints reads one varint into each of numbers.
func readVarints(in *bufio.Reader, numbers ...*int64) error {
	for _, number := range numbers {
		value, err := binary.ReadVarint(in)
		if err != nil {
			return err
		}
		*number = value
	}
	return nil
}

// unexpectedIfEOF turns io.EOF into io.ErrUnexpectedEOF, for reads in the middle of a step.
func unexpectedIfEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// readSteps calls do with each step of the copy's delta file, if there is one. The data of a step are valid only until do returns.
func readSteps(root *os.Root, do func(dirsync.Step) error) error {
	f, err := root.Open(deltaFile)
	if err != nil {
		return ignoreNotExist(err)
	}
	defer f.Close()
	return eachStep(deltaFile, bufio.NewReaderSize(f, bufferSize), do)
}

// eachStep calls do with each step that it reads from in, up to the end. name is the name of the file, for errors.
func eachStep(name string, in *bufio.Reader, do func(dirsync.Step) error) error {
	buf := stepBuffers.Get().(*[maxStepBytes]byte)
	defer stepBuffers.Put(buf)

	for {
		step, err := readStep(in, buf[:])
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return unreadableError(name, err)
		}
		if _, err := validateStep(step); err != nil {
			return unreadableError(name, err)
		}

		if err := do(step); err != nil {
			return err
		}
	}
}
