package progress

import (
	"fmt"
	"io"
	"strings"
	"sync"
)

// A Screen draws the pictures of jobs on a terminal, again and again in the same place. What is written
// to it appears above them. Several jobs can use it at the same time.
type Screen struct {
	out io.Writer

	mu    sync.Mutex
	names []string // in the order of the pictures
	parts map[string][]string
	text  string // as last drawn
	lines int    // of text
}

// NewScreen returns a Screen on a terminal. The pictures have the order of names.
func NewScreen(out io.Writer, names ...string) *Screen {
	return &Screen{out: out, names: names, parts: map[string][]string{}}
}

// Write writes whole lines above the pictures.
func (s *Screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clear()
	n, err := s.out.Write(p)
	s.draw()
	return n, err
}

// Show replaces the picture of that name. No lines remove it.
func (s *Screen) Show(name string, lines []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.parts[name] = lines
	if strings.Join(s.all(), "\n") != s.text {
		s.clear()
		s.draw()
	}
}

func (s *Screen) all() []string {
	var lines []string
	for _, name := range s.names {
		lines = append(lines, s.parts[name]...)
	}
	return lines
}

// draw draws the pictures. The terminal cuts long lines (?7l): wrapped ones would push them down.
func (s *Screen) draw() {
	lines := s.all()
	if s.text, s.lines = strings.Join(lines, "\n"), len(lines); s.lines > 0 {
		fmt.Fprintf(s.out, "\x1b[?7l%s\x1b[?7h\n", s.text)
	}
}

// clear removes the pictures from the terminal.
func (s *Screen) clear() {
	if s.lines > 0 {
		fmt.Fprintf(s.out, "\x1b[%dF\x1b[J", s.lines)
	}
	s.text, s.lines = "", 0
}
