package replicate

import (
	"fmt"
	"sync"
)

// Some work is retried until it succeeds, and no caller waits for its result. If it keeps failing, Config.ReportFault tells the users.

const (
	faultAfter = 3  // the consecutive failures that cause the first report; fewer may be transient
	faultEvery = 12 // the failures between two reports; the text may differ each time
)

// failureCounts counts consecutive failures, by volume.
type failureCounts struct {
	mu    sync.Mutex
	count map[string]int
}

// reportAttempt records the outcome of one attempt at background work on a volume.
// It reports repeated failures through Config.ReportFault, and clears the report after a success.
func (rep *Replicator) reportAttempt(volume, description string, err error) {
	failures := rep.failures.record(volume, err)
	if rep.cfg.ReportFault == nil {
		return
	}
	if err == nil {
		rep.cfg.ReportFault(volume, "") // an empty text clears the report
		return
	}

	// Report after faultAfter failures, and then once per faultEvery further failures.
	if failures%faultEvery == faultAfter {
		rep.cfg.ReportFault(volume, fmt.Sprintf("%s: %v", description, err))
	}
}

// record counts the outcome of an attempt, and returns the number of consecutive failures.
func (c *failureCounts) record(volume string, err error) int {
	c.mu.Lock()
	defer c.mu.Unlock()

	if err == nil {
		delete(c.count, volume)
		return 0
	}
	c.count[volume]++
	return c.count[volume]
}
