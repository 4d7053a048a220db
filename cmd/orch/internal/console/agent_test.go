package console

import "testing"

func TestCompareVersions(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want int
	}{{"0.10.0", "0.9.1", 1}, {"0.4.0-dev", "v0.4.0", 0}, {"19.03.15", "20.10", -1}, {"20.10.24+dfsg1", "20.10", 1}, {"", "0.1.0", -1}} {
		if got := CompareVersions(c.a, c.b); got != c.want {
			t.Errorf("%q and %q: got %d, want %d", c.a, c.b, got, c.want)
		}
	}
}
