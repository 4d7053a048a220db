package testkit

import (
	"testing"
	"testing/synctest"
)

// RaceSkip is the reason with which [InVirtualTime] skips a test.
const RaceSkip = "tests in virtual time do not work with the race detector"

// InVirtualTime is [synctest.Test], but skips the test under the race detector. The detector may crash when virtual timers fire on several
// threads (go.dev/issue/78156), and it does not know that a sleep lets the other goroutines finish.
func InVirtualTime(t *testing.T, test func(*testing.T)) {
	t.Helper()
	if raceEnabled {
		t.Skip(RaceSkip)
	}
	synctest.Test(t, test)
}
