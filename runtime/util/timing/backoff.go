package timing

import "time"

// Backoff is a series of pauses that begins with Min and doubles until it reaches Max.
type Backoff struct{ Min, Max time.Duration }

// At returns pause number n, counted from 0: Min doubled n times, but at most Max. A negative n counts as 0.
func (b Backoff) At(n int) time.Duration {
	n = max(n, 0)
	if b.Min > b.Max>>n { // Min<<n could overflow
		return b.Max
	}
	return b.Min << n
}
