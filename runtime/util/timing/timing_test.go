package timing

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestSleep(t *testing.T) {
	for _, c := range []struct {
		pause, timeout, took time.Duration
		want                 bool
	}{
		{time.Second, time.Minute, time.Second, true},
		{time.Hour, time.Minute, time.Minute, false},
		{0, time.Minute, 0, true},
		{0, 0, 0, false},
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			began := time.Now()
			got := Sleep(ctx, c.pause)
			if took := time.Since(began); got != c.want || took != c.took {
				t.Errorf("Sleep(%v) within %v: got %t after %v, want %t after %v", c.pause, c.timeout, got, took, c.want, c.took)
			}
		})
	}
}

func TestBackoff(t *testing.T) {
	for _, c := range []struct {
		b    Backoff
		n    int
		want time.Duration
	}{
		{Backoff{3, 25}, -1, 3},
		{Backoff{3, 25}, 0, 3},
		{Backoff{3, 25}, 3, 24},
		{Backoff{3, 25}, 4, 25},
		{Backoff{3, 25}, math.MaxInt, 25},
		{Backoff{3, math.MaxInt64}, 62, math.MaxInt64},
		{Backoff{30, 25}, 0, 25},
		{Backoff{0, 25}, 100, 0},
	} {
		if got := c.b.At(c.n); got != c.want {
			t.Errorf("%+v.At(%d): got %v, want %v", c.b, c.n, got, c.want)
		}
	}
}
