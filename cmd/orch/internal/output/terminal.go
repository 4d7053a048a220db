package output

import (
	"bytes"
	"io"
	"os"
	"unicode"

	"golang.org/x/term"
	"golang.org/x/text/width"
)

// Width returns the number of columns of the terminal that w writes to. It returns 0 for a pipe, a file, or a terminal that does not
// report its size: their output is never fitted. A writer that passes its output on to another one needs a method Width.
func Width(w io.Writer) int {
	switch w := w.(type) {
	case interface{ Width() int }:
		return w.Width()
	case *os.File:
		if columns, _, err := term.GetSize(int(w.Fd())); err == nil {
			return columns
		}
	}
	return 0
}

// TextWidth returns the number of columns that s takes on a terminal. S must not contain escape sequences.
func TextWidth(s string) int {
	columns := 0
	for _, r := range s {
		switch kind := width.LookupRune(r).Kind(); {
		case unicode.In(r, unicode.Mn, unicode.Me): // combines with the previous character
		case kind == width.EastAsianWide || kind == width.EastAsianFullwidth:
			columns += 2
		default:
			columns++
		}
	}
	return columns
}

// A frame collects the next content of a terminal.
type frame struct {
	bytes.Buffer
	width int
}

func (f *frame) Width() int { return f.width }

// Redraw replaces the content of the terminal w with l. It uses a single write, to avoid flicker.
func (p Printer[T]) Redraw(w io.Writer, o Options, l List[T]) error {
	next := &frame{width: Width(w)}
	next.WriteString("\x1b[H\x1b[2J")
	if err := p.Print(next, o, l); err != nil {
		return err
	}

	_, err := next.WriteTo(w)
	return err
}
