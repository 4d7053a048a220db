package soak

import (
	"testing"
	"time"
)

// TestParting asks what a parting of the cluster explains of two tasks in one place.
func TestParting(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(1_700_000_000+int64(s), 0) }
	over, lasts := &partition{began: at(10), ended: at(20)}, &partition{began: at(10)}
	for _, tt := range []struct {
		what        string
		does        func(first, last time.Time) bool
		first, last int
		want        bool
	}{
		{"it ran before the cut", over.covers, 9, 12, false},
		{"both were placed during it", over.covers, 11, 19, true},
		{"one started late, since its node was down", over.covers, 15, 45, true},
		{"both were placed before the sides had met again", over.covers, 26, 28, true},
		{"both were placed long after it", over.covers, 40, 41, false},
		{"the other was placed long after it", over.covers, 15, 60, false},
		{"it lasts", lasts.covers, 500, 900, true},
		{"it lasts, and the first ran before", lasts.covers, 5, 900, false},
		{"both were placed right after it", over.heals, 21, 22, true},
		{"the first was placed during it", over.heals, 19, 21, false},
		{"the other was placed when all had met", over.heals, 22, 26, false},
		{"both were placed when all had met", over.heals, 25, 25, false},
		{"it lasts, and heals nothing", lasts.heals, 21, 22, false},
	} {
		if got := tt.does(at(tt.first), at(tt.last)); got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.what, got, tt.want)
		}
	}
}
