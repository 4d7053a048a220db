package logcopy

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strconv"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/logs/logcodec"
	"github.com/exitae337/orchestergo/runtime"
)

// The file of a copy is a gzip stream of one byte, which says whether the output is whole, and the lines in the form of package logcodec.
// If the output is cut, the gzip header's name is the boot of the agent that read the log, and its comment is the log's checksum.
const (
	wholeOutput = 'W'
	cutOutput   = 'C'
)

// keptOutput is how many bytes of a task's output a copy has, newlines included.
const keptOutput = 1 << 20

// maxFileSize limits what another node can send. Each line adds its time, so a copy of very short lines exceeds keptOutput.
const maxFileSize = 16 * keptOutput

// compressors recycles gzip writers, each of which allocates about a megabyte.
var compressors = sync.Pool{New: func() any {
	writer, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return writer
}}

// A checksum covers the lines of a whole log. It ignores their times and order, which the process driver only estimates.
type checksum uint64

func (c *checksum) add(line api.LogLine) error {
	*c += checksum(xxhash.Sum64String(line.Line))
	return nil
}

func (c *checksum) String() string { return strconv.FormatUint(uint64(*c), 16) }

// A recorder collects the last keptOutput bytes of a log.
type recorder struct {
	boot  string
	sum   checksum
	lines logcodec.Batch
	size  int  // of the output in lines
	isCut bool // earlier output was dropped
}

func (r *recorder) add(line api.LogLine) error {
	r.lines.Add(line)
	r.size += outputSize(line)
	if r.size > 2*keptOutput {
		r.trim()
	}
	return r.sum.add(line)
}

// trim drops the oldest lines, as long as at least keptOutput bytes remain.
func (r *recorder) trim() {
	all := bytes.NewReader(r.lines.Bytes)
	r.lines = logcodec.Batch{}

	_ = logcodec.Decode(all, func(line api.LogLine) error { // these bytes were just encoded
		rest := r.size - outputSize(line)
		if len(r.lines.Bytes) == 0 && rest >= keptOutput {
			r.size = rest
			r.isCut = true
		} else {
			r.lines.Add(line)
		}
		return nil
	})
}

// file returns the content of the copy's file.
func (r *recorder) file() []byte {
	if r.size > keptOutput {
		r.trim()
	}

	writer := compressors.Get().(*gzip.Writer)
	defer compressors.Put(writer)

	var file bytes.Buffer
	writer.Reset(&file)
	marker := byte(wholeOutput)
	if r.isCut {
		marker = cutOutput
		writer.Name = r.boot
		writer.Comment = r.sum.String()
	}

	// Writes to a buffer cannot fail.
	_, _ = writer.Write([]byte{marker})
	_, _ = writer.Write(r.lines.Bytes)
	_ = writer.Close()
	return file.Bytes()
}

// outputSize returns how many bytes the task has written for a line.
func outputSize(line api.LogLine) int {
	if line.Partial {
		return len(line.Line)
	}
	return len(line.Line) + 1
}

// decode calls each for the lines of a copy's file. The checksum is verified only after the last line.
func decode(file io.Reader, each func(api.LogLine) error) (isCut bool, _ error) {
	unpacked, err := gzip.NewReader(file)
	if err != nil {
		return false, fmt.Errorf("damaged log: %w", err)
	}

	in := bufio.NewReader(unpacked)
	marker, err := in.ReadByte()
	if err != nil {
		return false, fmt.Errorf("damaged log: %w", err)
	}
	return marker == cutOutput, logcodec.Decode(in, each)
}

// verify returns an error if the content of a copy's file is damaged.
func verify(file []byte) error {
	_, err := decode(bytes.NewReader(file), func(api.LogLine) error { return nil })
	return err
}

// A selection describes the lines of a copy that a reader asks for.
type selection struct {
	skip   int  // how many matching lines come before the tail
	hasGap bool // the reader also asks for lines that the copy lacks
}

// selectLines reads a whole file, and so verifies it.
func selectLines(file io.Reader, o api.LogOptions) (selection, error) {
	var matches int
	count := filter(o, func(api.LogLine) error {
		matches++
		return nil
	})

	var reachesSince bool
	isCut, err := decode(file, func(line api.LogLine) error {
		reachesSince = reachesSince || line.Time.Before(o.Since)
		return count(line)
	})

	fillsTail := o.Tail >= 0 && matches >= o.Tail
	selected := selection{hasGap: isCut && !reachesSince && !fillsTail}
	if fillsTail {
		selected.skip = matches - o.Tail
	}
	return selected, err
}

// filter returns a function that passes on the lines that o selects by their time, stream and text.
func filter(o api.LogOptions, each func(api.LogLine) error) func(api.LogLine) error {
	search := runtime.NewLogSearch(o)
	return func(line api.LogLine) error {
		if !runtime.InTimeRange(o, line.Time) || !runtime.WantsStream(o, line.Stream) {
			return nil
		}
		return search.Pass(line, each)
	}
}
