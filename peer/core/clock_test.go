package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
)

// A node compares its clock with the median of all clocks. If they fall into two halves that
// differ, nobody knows which half is right, and every clock counts as off.
func TestClockOff(t *testing.T) {
	const h = time.Hour
	for _, tt := range []struct {
		others []time.Duration
		want   time.Duration
	}{
		{nil, 0}, {[]time.Duration{h}, h}, {[]time.Duration{-h}, h},
		{[]time.Duration{0, h}, 0}, {[]time.Duration{-h, 0}, 0}, {[]time.Duration{h, h}, h},
		{[]time.Duration{-h, -h}, h}, {[]time.Duration{-h, h}, 0},
		{[]time.Duration{0, 0, h}, 0}, {[]time.Duration{-h, -h, -h}, h}, {[]time.Duration{0, h, h}, h}, {[]time.Duration{0, -h, -h}, h},
	} {
		if got := core.ClockOff(tt.others...); got != tt.want {
			t.Errorf("other clocks are ahead by %v: this clock is off by %v, want %v", tt.others, got, tt.want)
		}
	}
}
