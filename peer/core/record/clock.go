package record

import "time"

// clockSpread is how far two clocks can differ that are both within ClockLimit.
const clockSpread = 2 * ClockLimit

// InFuture reports whether t is so far after now that one of the two comes from a wrong clock.
func InFuture(t, now time.Time) bool { return t.Sub(now) > clockSpread }
