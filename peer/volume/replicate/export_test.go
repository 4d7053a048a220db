package replicate

import (
	"testing"
	"time"
)

// SetKeepaliveInterval sets how often a node says that it is still at work. It must not be called while copies are made.
func SetKeepaliveInterval(d time.Duration) { keepaliveInterval = d }

// AllAreLarge has volumes of any size watched, and their names sent in parts, until the test ends.
func AllAreLarge(t *testing.T) {
	from, part := minNamesToWatch, namesPerMessage
	minNamesToWatch, namesPerMessage = 0, 3
	t.Cleanup(func() { minNamesToWatch, namesPerMessage = from, part })
}
