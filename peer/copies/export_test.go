package copies

import (
	"testing"
	"time"
)

// SetBusyEvery sets how often a node says that it is still at work. It must not be called while copies are made.
func SetBusyEvery(d time.Duration) { busyEvery = d }

// WatchAll has volumes of any size watched until the test ends.
func WatchAll(t *testing.T) {
	before := watchFrom
	watchFrom = 0
	t.Cleanup(func() { watchFrom = before })
}
