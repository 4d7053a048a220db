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

// faults counts failures in a row, by volume.
type faults struct {
	mu    sync.Mutex
	count map[string]int
}

// tried is told how each try ends. What says which work has failed if err is not nil.
func (c *Copies) tried(volume, what string, err error) {
	c.faults.mu.Lock()
	n := c.faults.count[volume] + 1
	if c.faults.count[volume] = n; err == nil {
		delete(c.faults.count, volume)
	}
	c.faults.mu.Unlock()
	switch {
	case c.cfg.Fault == nil:
	case err == nil:
		c.cfg.Fault(volume, "")
	case n%faultEvery == faultAfter:
		c.cfg.Fault(volume, fmt.Sprintf("%s: %v", what, err))
	}
}
