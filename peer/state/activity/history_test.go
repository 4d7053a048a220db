package activity

import (
	"testing"
	"time"
)

func TestHistory(t *testing.T) {
	// A message is a number of bytes: positive to the task, and negative from it.
	once := func(at int, messages ...int) func(int) []int {
		return func(second int) []int { return map[int][]int{at: messages}[second] }
	}
	every := func(period int, messages ...int) func(int) []int {
		return func(second int) []int { return once(0, messages...)(second % period) }
	}

	for name, tt := range map[string]struct {
		messagesAt func(second int) []int
		want       bool // after two minutes
	}{
		"never used":              {once(0), false},
		"kept alive":              {once(0, 200, -5000), false},
		"used lately":             {once(100, 200, -5000), true},
		"a slow request":          {once(0, 200), true},
		"a small, slow request":   {once(10, 12), true},
		"a download":              {every(1, -100_000), true},
		"a trickle":               {every(1, -1), true},
		"a stream with pauses":    {every(20, -1000), true},
		"an upload":               {every(1, 100_000), true},
		"frequent small requests": {every(1, 6, -7), true},
		"pings from the task":     {every(20, -2, 6), false},
		"pings from the client":   {every(5, 6, -2), false},
		"comments in a stream":    {every(15, -8), false},
		"a late pong":             {func(second int) []int { return map[int][]int{0: {-2}, 1: {6}}[second%17] }, false},
	} {
		var h history
		var c counters
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		for second := range 121 {
			now = now.Add(time.Second)
			c.silence += time.Second
			for _, size := range tt.messagesAt(second) {
				c.sent += uint64(max(0, size))
				c.received += uint64(max(0, -size))
				c.silence = 0
				c.unanswered = size > 0
			}
			h.add(c, now)
		}

		if got := h.isBusy(now); got != tt.want {
			t.Errorf("%s: got busy %t, want %t", name, got, tt.want)
		}
	}
}
