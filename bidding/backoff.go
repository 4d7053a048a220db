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

// Backoff returns how long to wait after the n-th failure in a row. The wait is one second for the first, doubles
// with each further one, and is capped at five minutes. u, a random number in [0,1), adds jitter: it scales the
// wait to between half and all of it, so that slots that failed together are not retried together. The wait is 0
// if n is not positive.
func Backoff(n int, u float64) time.Duration {
	if n <= 0 {
		return 0
	}
	d := timing.Backoff{Min: BackoffMin, Max: BackoffMax}.At(n - 1)
	return time.Duration(float64(d) * (0.5 + max(0, min(1, u))/2))
}
