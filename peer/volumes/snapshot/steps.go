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

// writeStep appends a step to a delta file, with only the fields that a replica needs.
func writeStep(out *bufio.Writer, s dirsync.Step) error {
	head := out.AvailableBuffer()
	for _, n := range []int64{int64(s.Do), s.Offset, s.Entry.Size, int64(s.Packed), int64(len(s.Name)), int64(len(s.Data))} {
		head = binary.AppendVarint(head, n)
	}
	_, _ = out.Write(append(head, s.Name...)) // an error is sticky, so the next Write returns it
	_, err := out.Write(s.Data)
	return err
}

// readStep reads one step of a delta file. Its data point into buf. The error is io.EOF if the file ends before the step begins.
func readStep(in *bufio.Reader, buf []byte) (s dirsync.Step, err error) {
	if _, err := in.Peek(1); err != nil {
		return s, err
	}
	var head [6]int64
	for i := 0; i < len(head) && err == nil; i++ {
		head[i], err = binary.ReadVarint(in)
	}
	name, data := head[4], head[5]
	if err == nil && (name < 0 || data < 0 || name > int64(len(buf))-data) {
		err = errors.New("a copy operation is too large")
	}
	if err == nil {
		_, err = io.ReadFull(in, buf[:name+data])
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return s, err
	}
	return dirsync.Step{
		Do: dirsync.Do(head[0]), Offset: head[1], Entry: dirsync.Entry{Size: head[2]}, Packed: int(head[3]),
		Name: string(buf[:name]), Data: buf[name : name+data],
	}, nil
}

// readSteps calls do with each step of the replica's delta file, if there is one. The data of a step are valid only until do returns.
func readSteps(root *os.Root, do func(dirsync.Step) error) error {
	f, err := root.Open(deltaFile)
	if err != nil {
		return unlessMissing(err)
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
		if err == nil {
			_, err = idOf(step)
		}
		if err != nil {
			return unreadable(name, err)
		}
		if err := do(step); err != nil {
			return err
		}
	}
}
