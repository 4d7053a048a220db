package wire_test

import (
	"testing"

	"github.com/exitae337/orchestergo/gossip/wire"
)

func TestVersionThatBothKnow(t *testing.T) {
	for _, tt := range []struct {
		ours, theirs wire.Versions
		want         int
	}{
		{wire.Versions{Min: 1, Max: 1}, wire.Versions{Min: 1, Max: 1}, 1},
		{wire.Versions{Min: 1, Max: 2}, wire.Versions{Min: 1, Max: 1}, 1}, // the newer node uses the older version
		{wire.Versions{Min: 1, Max: 1}, wire.Versions{Min: 1, Max: 2}, 1},
		{wire.Versions{Min: 1, Max: 2}, wire.Versions{Min: 2, Max: 3}, 2},
		{wire.Versions{Min: 1, Max: 3}, wire.Versions{Min: 2, Max: 3}, 3},
		{wire.Versions{Min: 2, Max: 3}, wire.Versions{Min: 1, Max: 1}, 3}, // no common version: the other node will refuse it
		{wire.Versions{Min: 1, Max: 1}, wire.Versions{Min: 3, Max: 3}, 1},
	} {
		if got := tt.ours.NewestCommon(tt.theirs); got != tt.want {
			t.Errorf("%v and %v: got %d, want %d", tt.ours, tt.theirs, got, tt.want)
		}
	}
}

func TestCompareVersions(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want int
	}{
		{"0.10.0", "0.9.1", 1}, {"0.9.0+1a2b3c4", "0.10.0-dev+1a2b3c4", -1}, {"0.10.0-dev", "v0.10.0", 0}, {"1.0.0", "0.10.0", 1},
		{"19.03.15", "20.10", -1}, {"20.10.24+dfsg1", "20.10", 1}, {"", "0.1.0", -1},
	} {
		if got := wire.CompareVersions(c.a, c.b); got != c.want {
			t.Errorf("%q and %q: got %d, want %d", c.a, c.b, got, c.want)
		}
	}
}
