package ancestry

import (
	"bytes"
	"encoding/gob"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

// FuzzLoad checks that a volume gets no timeline from the metadata file of another directory, and at most one span from the file of
// release 585abb0. Damaged files are no error.
func FuzzLoad(f *testing.F) {
	types, other := testkit.Gob(f, storedTimeline{Identity: "another directory", Spans: Timeline{{1, 2}, {4, 8}}})
	f.Add(other, []byte(`{"At":"2026-11-22T21:00:00Z"}`))
	f.Add(other[:len(other)-1], []byte(`{"At":"2026-11-22T21:00:00Z"}`))
	f.Add([]byte{}, []byte(`{"At":"9999-01-01T00:00:00Z"}`))
	f.Add([]byte{}, []byte(`{"At":7}`))
	data := filepath.Join(f.TempDir(), "_data")
	testkit.Must(f, os.Mkdir(data, 0o700))
	p, err := paths.Open(data)
	testkit.Must(f, err)
	defer p.Close()
	f.Fuzz(func(t *testing.T, note, sent []byte) {
		testkit.Must(t, p.WriteFile(p.Sibling(string(paths.TimelineFile)), slices.Concat(types, note), 0o600))
		testkit.Must(t, p.WriteFile(p.Sibling(string(paths.LegacySentFile)), sent, 0o600))
		if got, err := LoadTimeline(p); err != nil || len(got) > 1 || len(got) == 1 && (got[0].From != 0 || !bytes.Contains(sent, []byte("T"))) {
			t.Errorf("LoadTimeline = %v, %v, want nothing, or all moments until the one that was sent", got, err)
		}
	})
}

// FuzzSpans takes any spans for a timeline, as another node may send them. The timeline must not be modified, and one that continues it
// must end with the new snapshot time and stay within its bound.
func FuzzSpans(f *testing.F) {
	var full Timeline
	for i := range int64(maxSpans) {
		full = append(full, Span{3 * i, 3*i + 1})
	}
	types, _ := testkit.Gob[Timeline](f)
	for _, line := range []Timeline{{{1, 2}, {4, 8}}, {{9, 3}, {-1 << 63, 1<<63 - 1}}, full} {
		_, b := testkit.Gob(f, line)
		f.Add(b, int64(5))
		f.Add(b, int64(1000))
	}
	f.Fuzz(func(t *testing.T, b []byte, ns int64) {
		var line Timeline
		if gob.NewDecoder(bytes.NewReader(slices.Concat(types, b))).Decode(&line) != nil || ns <= 0 {
			return
		}
		before, now := slices.Clone(line), time.Unix(0, ns)
		for name, got := range map[string]Timeline{"Until": line.Extend(now), "Resume": line.Resume(now)} {
			if !got.Has(now) || !got.Last().Equal(now) || len(got) > max(len(line), maxSpans) {
				t.Errorf("%s(%d) of %v is %v, want a bounded timeline that ends then", name, ns, before, got)
			}
		}
		if !slices.Equal(line, before) {
			t.Errorf("the timeline has become %v, want %v", line, before)
		}
	})
}
