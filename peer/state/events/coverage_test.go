package events

import (
	"testing"
	"time"
)

func TestCoverageAfterTheClockIsSet(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, tt := range []struct {
		step, wait time.Duration
		want       bool
	}{
		{time.Second, time.Second, true},
		{30 * time.Second, time.Minute, false},
		{-30 * time.Second, time.Minute, false},
		{30 * time.Second, 2 * time.Minute, true},
	} {
		c := coverage{}.after(tick{at: start, inSync: true})
		for uptime := time.Second; uptime <= tt.wait; uptime += time.Second {
			c = c.after(tick{at: start.Add(tt.step + uptime), uptime: uptime, inSync: true})
		}
		if got := c.lastsUntil(c.last.at); got != tt.want {
			t.Errorf("%v after a step of %v: got %t, want %t", tt.wait, tt.step, got, tt.want)
		}
	}
}
