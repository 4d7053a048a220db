package httpproxy

import (
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// Buckets are the upper bounds of Requests.Within, in seconds.
var Buckets = [...]float64{.005, .025, .1, .5, 2.5, 10}

// Requests counts those that this node has passed on for one job. The class 5xx has all that have failed, also those whose
// client gave up on a task that hung.
type Requests struct {
	ByClass [5]uint64            // by the first digit of the status, from 1 on
	Within  [len(Buckets)]uint64 // how many answers have begun within each of Buckets
	Seconds float64              // until the answers began, in all
}

// A counter keeps the figures of one job.
type counter struct {
	job      string
	trial    *trial        // guarded by the mutex of the Proxy
	versions []*versionLog // likewise; the one that was last in use comes last
	logged   *rate.Limiter // bounds the lines about failed requests, which strangers can cause

	mu sync.Mutex
	Requests
}

func newCounter(job string) *counter {
	return &counter{job: job, logged: rate.NewLimiter(rate.Every(logEvery), logBurst)}
}

func (c *counter) add(status int, took time.Duration) {
	first, _ := slices.BinarySearch(Buckets[:], took.Seconds())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ByClass[min(max(status/100, 1), 5)-1]++
	c.Seconds += took.Seconds()
	for i := first; i < len(Buckets); i++ {
		c.Within[i]++
	}
}

// Stats returns the requests for each job that has a domain.
func (p *Proxy) Stats() map[string]Requests {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := make(map[string]Requests, len(p.counters))
	for job, c := range p.counters {
		c.mu.Lock()
		out[job] = c.Requests
		c.mu.Unlock()
	}
	return out
}
