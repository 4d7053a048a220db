package logcopy

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// numbered returns the file of a log with lines of 1 KiB. Each line is its number, and was written that many seconds after 1970.
func numbered(lines int) []byte {
	var r recorder
	for i := range lines {
		_ = r.add(api.LogLine{Time: time.Unix(int64(i), 0), Stream: "stdout", Line: fmt.Sprintf("%01023d", i)})
	}
	return r.file()
}

func TestCopyHasTheLastMiB(t *testing.T) {
	for _, tt := range []struct {
		lines, wantFirst, wantLines int
		wantCut                     bool
	}{
		{0, 0, 0, false},
		{1024, 0, 1024, false},
		{1025, 1, 1024, true},
		{5000, 3976, 1024, true},
	} {
		var first, lines int
		isCut, err := decode(bytes.NewReader(numbered(tt.lines)), func(line api.LogLine) error {
			if lines == 0 {
				first = int(line.Time.Unix())
			}
			lines++
			return nil
		})
		if first != tt.wantFirst || lines != tt.wantLines || isCut != tt.wantCut || err != nil {
			t.Errorf("got %d lines from %d, cut %t, %v; want %+v", lines, first, isCut, err, tt)
		}
	}
}

func TestSelectLines(t *testing.T) {
	whole, cut := numbered(10), numbered(2000) // the latter begins with line 976
	for name, tt := range map[string]struct {
		file []byte
		o    api.LogOptions
		want selection
	}{
		"all of a whole log":       {whole, api.LogOptions{Tail: -1}, selection{}},
		"a tail of a whole log":    {whole, api.LogOptions{Tail: 3}, selection{skip: 7}},
		"all of a cut log":         {cut, api.LogOptions{Tail: -1}, selection{hasGap: true}},
		"a tail within the copy":   {cut, api.LogOptions{Tail: 1024}, selection{}},
		"a tail beyond the copy":   {cut, api.LogOptions{Tail: 1025}, selection{hasGap: true}},
		"a time within the copy":   {cut, api.LogOptions{Tail: -1, Since: time.Unix(977, 0)}, selection{}},
		"a time before the copy":   {cut, api.LogOptions{Tail: -1, Since: time.Unix(900, 0)}, selection{hasGap: true}},
		"a search with few lines":  {cut, api.LogOptions{Tail: 2, Grep: "1999"}, selection{hasGap: true}},
		"a search with many lines": {cut, api.LogOptions{Tail: 2, Grep: "0199"}, selection{skip: 8}},
	} {
		if got, err := selectLines(bytes.NewReader(tt.file), tt.o); got != tt.want || err != nil {
			t.Errorf("%s: got %+v, %v; want %+v", name, got, err, tt.want)
		}
	}
}

func TestDamageIsNoticed(t *testing.T) {
	file := numbered(10)
	for name, damaged := range map[string][]byte{"empty": nil, "cut": file[:len(file)-1], "zeros": make([]byte, len(file))} {
		if verify(damaged) == nil {
			t.Errorf("%s: got no error, want one", name)
		}
	}
}
