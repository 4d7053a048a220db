package scrub

import "time"

// Schedule returns a function that reports whether one replica is due.
func Schedule() func(verified, now time.Time) bool { return new(schedule).isDue }
