package replicate

import (
	"testing"
	"time"
)

// SetBusyEvery sets how often a node says that it is still at work. It must not be called while copies are made.
func SetBusyEvery(d time.Duration) { busyEvery = d }

// AllAreLarge has volumes of any size watched, and their names sent in parts, until the test ends.
func AllAreLarge(t *testing.T) {
	from, part := watchFrom, partNames
	watchFrom, partNames = 0, 3
	t.Cleanup(func() { watchFrom, partNames = from, part })
}
