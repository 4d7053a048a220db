package bidding

import (
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Bounds of [Backoff].
const (
	BackoffMin = time.Second
	BackoffMax = 5 * time.Minute
)

// Backoff returns how long to wait after the given number of consecutive failures, or 0 if there were none. The wait starts at one
// second and doubles up to five minutes. The jitter, a random number in [0,1), scales it to between 50% and 100%, so that slots that
// failed together are not retried together.
func Backoff(failures int, jitter float64) time.Duration {
	if failures <= 0 {
		return 0
	}

	wait := timing.Backoff{Min: BackoffMin, Max: BackoffMax}.At(failures - 1)
	clampedJitter := max(0, min(1, jitter))
	scale := 0.5 + clampedJitter/2
	return time.Duration(float64(wait) * scale)
}
