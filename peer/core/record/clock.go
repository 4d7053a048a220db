package record

import "time"

// MaxClockSkew is how far the clock of a node may be off from the others. A node that is off by more creates no jobs, since
// incarnations are told apart by their creation times.
const MaxClockSkew = 60 * time.Second

// clockSpread is the largest possible difference between two clocks that are both within MaxClockSkew.
const clockSpread = 2 * MaxClockSkew

// InFuture reports whether t is so far after now that one of the two comes from a wrong clock.
func InFuture(t, now time.Time) bool { return t.Sub(now) > clockSpread }

// TimeOrNil returns t in UTC, or nil if it is zero.
func TimeOrNil(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	return &t
}
