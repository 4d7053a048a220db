package pathmtu

import (
	"io"
	"strings"
	"testing"
)

func TestAnswer(t *testing.T) {
	for probe, want := range map[string]string{
		"\x00\x03abc":                           "\x00\x00\x00",
		"\x00\x03ab":                            "",
		"\x00":                                  "",
		"\xff\xff" + strings.Repeat("a", 1<<16): "",
	} {
		var got strings.Builder
		err := Answer(struct {
			io.Reader
			io.Writer
		}{strings.NewReader(probe), &got})
		if got.String() != want || (err != nil) != (want == "") {
			t.Errorf("the answer to %.8q: got %.8q, %v, want %q", probe, got.String(), err, want)
		}
	}
}
