package process_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/process"
)

// Each caller gets a reading of the process table that began after the call. Those who call
// before it begins share it. A caller that gives up does not delay the others.
func TestTableReadingsAreShared(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		readings, begun := 0, time.Now()
		ms := func(n int) time.Duration { return time.Duration(n) * time.Millisecond }
		read := process.Table(func() { readings++; time.Sleep(time.Second) })
		var asking sync.WaitGroup
		for _, c := range []struct {
			asks, patience, want int // in milliseconds
			err                  error
		}{
			{asks: 0, want: 1000},
			{asks: 100, want: 2200}, // the first has begun; 200 ms after its end the second does
			{asks: 300, patience: 400, want: 700, err: context.DeadlineExceeded},
			{asks: 1100, want: 2200},
			{asks: 1300, want: 3400},
			{asks: 9000, want: 10000},
		} {
			asking.Go(func() {
				time.Sleep(ms(c.asks))
				ctx := t.Context()
				if c.patience > 0 {
					short, cancel := context.WithTimeout(ctx, ms(c.patience))
					defer cancel()
					ctx = short
				}
				err := read(ctx)
				if got := time.Since(begun); got != ms(c.want) || !errors.Is(err, c.err) {
					t.Errorf("who asks after %d ms has an answer after %s (%v), want %d ms (%v)", c.asks, got, err, c.want, c.err)
				}
			})
		}
		asking.Wait()
		time.Sleep(time.Second) // the table is not read while nobody asks
		if readings != 4 {
			t.Errorf("the table was read %d times, want 4", readings)
		}
	})
}
