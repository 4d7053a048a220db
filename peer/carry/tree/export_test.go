package tree

import (
	"testing"
	"time"
)

// SwapSteps are those of a swap by renames.
var SwapSteps = swapSteps

// Pass moves the monotonic clock ahead until the test ends. No round may be going on.
func Pass(t testing.TB, d time.Duration) {
	before := uptime
	uptime = func() time.Duration { return before() + d }
	t.Cleanup(func() { uptime = before })
}
