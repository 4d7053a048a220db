package scrub

import "time"

// Schedule returns a function that reports whether one copy is due.
func Schedule() func(verified, now time.Time) bool { return new(schedule).isDue }
