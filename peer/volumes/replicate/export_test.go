package replicate

import (
	"testing"
	"time"
)

// SetKeepaliveInterval sets how often a node says that it is still working. It must not be called during replication.
func SetKeepaliveInterval(d time.Duration) { keepaliveInterval = d }

// AllAreLarge has volumes of any size watched, and their entries sent in batches, until the test ends.
func AllAreLarge(t *testing.T) {
	from, part := minNamesToWatch, namesPerMessage
	minNamesToWatch, namesPerMessage = 0, 3
	t.Cleanup(func() { minNamesToWatch, namesPerMessage = from, part })
}

// AwaitAllWhoJoin has updates wait for nodes that catch up even on a slow machine, until the test ends.
func AwaitAllWhoJoin(t *testing.T) {
	before := joinTime
	joinTime = time.Minute
	t.Cleanup(func() { joinTime = before })
}

// ViewWouldWait reports whether a call of View would have to wait for its lock.
func (rep *Replicator) ViewWouldWait() bool {
	if !rep.changing.TryLock() {
		return true
	}
	rep.changing.Unlock()
	return false
}
