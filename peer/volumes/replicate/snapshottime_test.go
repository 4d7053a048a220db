package replicate

import (
	"testing"
	"time"
)

func TestNextMoment(t *testing.T) {
	now := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	last, month := now.Add(-time.Minute), 30*24*time.Hour
	for _, tt := range []struct {
		name   string
		own    time.Duration // how far each clock is ahead
		others []time.Duration
		want   time.Duration
	}{
		{"the clocks agree", 0, []time.Duration{-time.Second}, 0},
		{"the home is ahead", month, []time.Duration{0}, 0},
		{"the home is behind", -month, []time.Duration{0}, 0},
		{"a copy is ahead", 0, []time.Duration{month}, 0},
		{"a copy is behind", 0, []time.Duration{-month}, 0},
		{"the home is ahead, and a copy behind", month, []time.Duration{-month, 0}, 0},
		{"all are behind", -month, []time.Duration{-month}, time.Millisecond - time.Minute},
		{"no copy tells the time", time.Hour, nil, time.Hour},
	} {
		var others []time.Time
		for _, ahead := range tt.others {
			others = append(others, now.Add(ahead))
		}
		if got := chooseSnapshotTime(last, now.Add(tt.own), others); !got.Equal(now.Add(tt.want)) {
			t.Errorf("%s: got %v, want %v", tt.name, got, now.Add(tt.want))
		}
	}
}
