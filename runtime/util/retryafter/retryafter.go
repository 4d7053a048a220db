// Package retryafter reads for how long an HTTP server wants no request.
package retryafter

import (
	"math"
	"net/http"
	"strconv"
	"time"
)

// Parse returns the pause that a value of the header Retry-After asks for, or 0. The value is a date or a number of seconds, to which
// some servers give a fraction.
func Parse(value string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseFloat(value, 64); err == nil && seconds > 0 && seconds <= math.MaxInt32 {
		return time.Duration(seconds * float64(time.Second))
	}
	if at, err := http.ParseTime(value); err == nil && at.After(now) {
		return at.Sub(now)
	}
	return 0
}
