package progress

import (
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// maxWrapped is the most lines that wrapping may give the blocks of a [Screen]. Lines that scroll off the terminal cannot be erased.
const maxWrapped = 20

// A Screen keeps blocks of status lines, one for each job, at the bottom of a terminal, and redraws them in place. What is written
// to it appears above them. It is safe for concurrent use.
type Screen struct {
	out io.Writer

	mu    sync.Mutex
	names []string // the names of the blocks, from top to bottom
	parts map[string][]string
	text  string // all blocks as last drawn
	lines int    // number of lines in text
}

// NewScreen returns a Screen that draws on the terminal out. It has a block for each of names, in that order.
func NewScreen(out io.Writer, names ...string) *Screen {
	return &Screen{out: out, names: names, parts: map[string][]string{}}
}

// Write writes p, which must consist of whole lines, above the blocks.
func (s *Screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clear()
	n, err := s.out.Write(p)
	s.draw()
	return n, err
}

// Width implements the method that [output.Width] uses.
func (s *Screen) Width() int { return output.Width(s.out) }

// Show replaces the lines of the named block. With no lines, the block disappears.
func (s *Screen) Show(name string, lines []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.parts[name] = lines
	if strings.Join(s.all(), "\n") != s.text {
		s.clear()
		s.draw()
	}
}

// all returns the lines of all blocks, wrapped to the terminal unless that makes too many. Without wrapping, [Screen.draw] cuts long lines.
func (s *Screen) all() []string {
	var lines, wrapped []string
	for _, name := range s.names {
		lines = append(lines, s.parts[name]...)
	}

	width := s.Width()
	for _, line := range lines {
		wrapped = append(wrapped, output.Wrap(line, width)...)
	}
	if len(wrapped) > maxWrapped {
		return lines
	}
	return wrapped
}

// draw writes all blocks at the cursor. It turns line wrapping off meanwhile (?7l), since wrapped lines would make the count of
// lines wrong.
func (s *Screen) draw() {
	lines := s.all()
	s.text, s.lines = strings.Join(lines, "\n"), len(lines)
	if s.lines > 0 {
		fmt.Fprintf(s.out, "\x1b[?7l%s\x1b[?7h\n", s.text)
	}
}

// clear erases the blocks from the terminal, and leaves the cursor where they began.
func (s *Screen) clear() {
	if s.lines > 0 {
		fmt.Fprintf(s.out, "\x1b[%dF\x1b[J", s.lines)
	}
	s.text, s.lines = "", 0
}
