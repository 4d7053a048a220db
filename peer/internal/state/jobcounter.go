package state

import (
	"maps"
	"sync"
)

// maxCountedJobs bounds a JobCounter, which does not learn that a job was removed.
const maxCountedJobs = 10000

// A JobCounter counts something for each job. When it has too many jobs, all start from 0 again, which Prometheus takes for a
// restart. The zero value is ready, and safe for concurrent use.
type JobCounter struct {
	mu     sync.Mutex // guards counts
	counts map[string]int
}

func (c *JobCounter) add(job string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil || len(c.counts) >= maxCountedJobs && c.counts[job] == 0 {
		c.counts = map[string]int{}
	}
	c.counts[job]++
}

// Counts returns the counts by the name of the job. The caller owns the result.
func (c *JobCounter) Counts() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.counts)
}
