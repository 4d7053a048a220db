package dirsync

import (
	"testing"
	"time"
)

func TestFarTimesAreKept(t *testing.T) {
	for _, want := range []time.Time{
		time.Unix(0, 1), time.Unix(farSeconds, -1), time.Unix(farSeconds, 0), time.Unix(-farSeconds, 0), time.Unix(-farSeconds, -1000),
		time.Unix(9_999_999_999, 5000), time.Date(1601, 1, 1, 0, 0, 0, 0, time.UTC), time.Unix(lastSeconds, 999_999_000),
	} {
		if got := (Entry{Modified: EncodeTime(want)}).ModTime(); !got.Equal(want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
