package output_test

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

func TestCleanLeavesNothingThatMovesTheCursor(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := rapid.String().Draw(t, "s")
		got := output.Clean(s)
		if strings.ContainsFunc(got, func(r rune) bool { return r < ' ' || r >= 0x7f && r < 0xa0 || r == '\u202e' || r == '\u2028' }) {
			t.Fatalf("Clean(%q) is %q", s, got)
		}
		if again := output.Clean(got); again != got {
			t.Fatalf("clean of %q is %q", got, again)
		}
	})
}

func TestRanges(t *testing.T) {
	for _, c := range []struct {
		in   []int
		want string
	}{{nil, ""}, {[]int{3}, "3"}, {[]int{2, 0, 1, 2}, "0-2"}, {[]int{9, 4, 5, 0}, "0,4-5,9"}} {
		if got := output.Ranges(c.in); got != c.want {
			t.Errorf("Ranges(%v): got %q, want %q", c.in, got, c.want)
		}
	}
}
