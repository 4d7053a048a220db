package logfiles_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/logs/logfiles"
)

// Earlier releases have written their events in this form.
func TestLineKeepsItsForm(t *testing.T) {
	if got, want := string(logfiles.AppendLine(nil, 17, []byte("a b"))), "\nb2fa3bc2 17 a b\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Two writers keep the limits together, and drop only the oldest lines.
func TestTwoWriters(t *testing.T) {
	const each = 300
	dir := logfiles.Dir{Path: t.TempDir(), Pattern: "%08d.log", FileBytes: 100, MaxBytes: 8000}
	var writers sync.WaitGroup
	for _, name := range []string{"old", "new"} {
		own := dir
		writers.Go(func() {
			for i := range int64(each) {
				if err := own.Append(logfiles.AppendLine(nil, i+1, []byte(name))); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
	files, err := dir.List()
	testkit.Must(t, err)
	total, last := int64(0), map[string]int64{}
	for _, f := range files {
		total += f.Size
		if f.Size > dir.FileBytes {
			t.Errorf("file %d has %d bytes, want at most %d", f.Number, f.Size, dir.FileBytes)
		}
		for line := range strings.SplitSeq(testkit.Read(t, dir.PathOf(f.Number)), "\n") {
			at, name, _ := logfiles.CutLine([]byte(line))
			if before := last[string(name)]; before != 0 && at != before+1 {
				t.Errorf("line %d of %s follows line %d", at, name, before)
			}
			last[string(name)] = at
		}
	}
	if last["old"] != each || last["new"] != each {
		t.Errorf("the last lines are %v, want %d of each", last, each)
	}
	if total > dir.MaxBytes || total < dir.MaxBytes-dir.FileBytes {
		t.Errorf("the files have %d bytes, want at most %d, and little less", total, dir.MaxBytes)
	}
}
