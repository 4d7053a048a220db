package progress_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// TestScreen draws two pictures, and writes a line above them.
func TestScreen(t *testing.T) {
	var out bytes.Buffer
	s := progress.NewScreen(&out, "a", "b")
	s.Show("b", []string{"b 1"})
	s.Show("a", []string{"a 1", "a 2"})
	s.Show("a", []string{"a 1", "a 2"}) // draws nothing
	fmt.Fprintln(s, "a line")
	s.Show("b", nil)
	s.Show("a", nil)
	want := "\x1b[?7lb 1\x1b[?7h\n" +
		"\x1b[1F\x1b[J\x1b[?7la 1\na 2\nb 1\x1b[?7h\n" +
		"\x1b[3F\x1b[Ja line\n\x1b[?7la 1\na 2\nb 1\x1b[?7h\n" +
		"\x1b[3F\x1b[J\x1b[?7la 1\na 2\x1b[?7h\n" +
		"\x1b[2F\x1b[J"
	if out.String() != want {
		t.Errorf("got %q\nwant %q", out.String(), want)
	}
}

// TestScreenCountsOneRowForALineThatCannotWrap relies on ?7l, with which the terminal cuts the line.
func TestScreenCountsOneRowForALineThatCannotWrap(t *testing.T) {
	for _, line := range []string{"a-word-wider-than-the-terminal", strings.Repeat("too many rows ", 30)} {
		out := &clitest.Screen{Columns: 10}
		s := progress.NewScreen(out, "a")
		s.Show("a", []string{line})
		s.Show("a", nil)
		if got, want := out.String(), "\x1b[?7l"+line+"\x1b[?7h\n\x1b[1F\x1b[J"; got != want {
			t.Errorf("got %q\nwant %q", got, want)
		}
	}
}

func TestScreenErasesWrappedLines(t *testing.T) {
	out := &clitest.Screen{Columns: 10}
	s := progress.NewScreen(out, "a")
	s.Show("a", []string{"one two three"})
	output.ReportTo(s).Notef("four five six")
	const block = "\x1b[?7lone two\n  three\x1b[?7h\n"
	if got, want := out.String(), block+"\x1b[2F\x1b[Jfour five six\n"+block; got != want {
		t.Errorf("got %q\nwant %q", got, want)
	}
}
