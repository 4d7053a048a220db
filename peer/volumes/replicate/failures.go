package replicate

import (
	"fmt"
	"sync"
)

// Some work is retried until it succeeds, and no caller waits for its result. If it keeps failing, Config.Fault tells the users.

const (
	faultAfter = 3  // the consecutive failures that cause the first report; fewer may be transient
	faultEvery = 12 // the failures between two reports; the text may differ each time
)

// failureCounts counts consecutive failures, by volume.
type failureCounts struct {
	mu    sync.Mutex
	count map[string]int
}

// reportAttempt counts the outcome of one attempt at background work on a volume. It reports repeated failures through Config.Fault, with
// the text what before the error, and clears the report after a success.
func (rep *Replicator) reportAttempt(volume, what string, err error) {
	rep.failures.mu.Lock()
	n := rep.failures.count[volume] + 1
	rep.failures.count[volume] = n
	if err == nil {
		delete(rep.failures.count, volume)
	}
	rep.failures.mu.Unlock()
	switch {
	case rep.cfg.Fault == nil:
	case err == nil:
		rep.cfg.Fault(volume, "")
	case n%faultEvery == faultAfter:
		rep.cfg.Fault(volume, fmt.Sprintf("%s: %v", what, err))
	}
}
