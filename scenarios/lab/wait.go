package lab

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// The shortest and the longest pause between two checks of a condition. A check that takes
// longer gets a longer pause, so that checks take at most a fifth of the time and do not slow
// down what they wait for. The pause has a limit, since a check may only wait for an answer,
// which costs nothing.
const (
	pollEvery = 10 * time.Millisecond
	pollLate  = 400 * time.Millisecond
)

// pollRare is the longest pause between two checks of [Eventually], which it reaches after a long wait.
const pollRare = time.Second

// Eventually calls ok until it returns nil. The pauses grow with the time that it has waited,
// so that it returns at most a twentieth of that time late. If ctx ends first, the error says
// what was waited for, with the last error of ok or, if ctx has a cause of its own, with that.
func Eventually(ctx context.Context, what string, ok func() error) error {
	began := time.Now()
	for {
		checked := time.Now()
		err := ok()
		if err == nil {
			return nil
		}
		if !timing.Sleep(ctx, pauseAfter(checked, min(pollRare, time.Since(began)/20))) {
			if cause := context.Cause(ctx); !errors.Is(cause, ctx.Err()) {
				return fmt.Errorf("waiting until %s: %w", what, cause)
			}
			return fmt.Errorf("waiting until %s: gave up after %s: %w", what, time.Since(began).Round(time.Millisecond), err)
		}
	}
}

// Within is [Eventually] with a time limit, which also holds for the context that ok gets.
func Within(ctx context.Context, limit time.Duration, what string, ok func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return Eventually(ctx, what, func() error { return ok(ctx) })
}

// Throughout calls ok about every ten milliseconds for the duration d, and returns its first
// error. It takes at most one call longer than d: a caller may keep a node paused meanwhile.
func Throughout(ctx context.Context, d time.Duration, ok func() error) error {
	began := time.Now()
	for time.Since(began) < d {
		checked := time.Now()
		if err := ok(); err != nil {
			return fmt.Errorf("after %s: %w", time.Since(began).Round(time.Millisecond), err)
		}
		if err := Pause(ctx, min(pauseAfter(checked, pollEvery), d-time.Since(began))); err != nil {
			return err
		}
	}
	return nil
}

// pauseAfter returns how long to pause after a check that began at checked and ends now: four times its duration, between pollEvery
// and pollLate, but no less than atLeast.
func pauseAfter(checked time.Time, atLeast time.Duration) time.Duration {
	return max(pollEvery, atLeast, min(pollLate, 4*time.Since(checked)))
}

// Pause is [timing.Sleep] for a step that returns an error: that of ctx, if it has ended.
func Pause(ctx context.Context, d time.Duration) error {
	timing.Sleep(ctx, d)
	return ctx.Err()
}

// WarmUp is how long a cluster needs after its start until it places every job at once. A node holds no auctions in its first two seconds.
const WarmUp = 2*time.Second + 100*time.Millisecond
