package rest

import (
	"bufio"
	"io"
)

// maxLogEntry is the maximum size in bytes of a line in a JSON lines stream.
const maxLogEntry = 1 << 20

// scanLines returns a scanner for a JSON lines stream. It drops a line that a read error has cut short, so that its caller reports that
// error instead of invalid JSON.
func scanLines(stream io.Reader) *bufio.Scanner {
	lines := bufio.NewScanner(stream)
	lines.Buffer(nil, maxLogEntry)
	lines.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		return bufio.ScanLines(data, atEOF && lines.Err() == nil)
	})
	return lines
}
