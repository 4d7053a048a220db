package retryafter

import (
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for value, want := range map[string]time.Duration{
		"3600": time.Hour, "1.5": 1500 * time.Millisecond, "Fri, 02 Jan 2026 00:00:00 GMT": 24 * time.Hour,
		"": 0, "-1": 0, "NaN": 0, "99999999999999": 0, "Wed, 31 Dec 2025 00:00:00 GMT": 0,
	} {
		if got := Parse(value, now); got != want {
			t.Errorf("%q: got %s, want %s", value, got, want)
		}
	}
}
