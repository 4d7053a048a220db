package replicate

import (
	"fmt"
	"sync"
)

// Some work is repeated until it succeeds, and nobody waits for its result. If that keeps failing, users have to hear of it.

const (
	faultAfter = 3  // failures in a row; fewer may pass
	faultEvery = 12 // further ones, before the cluster is told again: the text may differ each time
)

// failureCounts counts failures in a row, by volume.
type failureCounts struct {
	mu    sync.Mutex
	count map[string]int
}

// reportAttempt is told how each try ends. What says which work has failed if err is not nil.
func (c *Copies) reportAttempt(volume, what string, err error) {
	c.failures.mu.Lock()
	n := c.failures.count[volume] + 1
	if c.failures.count[volume] = n; err == nil {
		delete(c.failures.count, volume)
	}
	c.failures.mu.Unlock()
	switch {
	case c.cfg.Fault == nil:
	case err == nil:
		c.cfg.Fault(volume, "")
	case n%faultEvery == faultAfter:
		c.cfg.Fault(volume, fmt.Sprintf("%s: %v", what, err))
	}
}
