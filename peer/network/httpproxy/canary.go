package httpproxy

import (
	"net/http"
	"slices"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/network/balancer"
)

// A trial counts the requests of one job while it has canaries of one version.
type trial struct {
	version string

	mu    sync.Mutex
	stats api.CanaryStats
}

// trialFor returns the trial in which the requests of r count, or nil. It begins when the first canary is ready, so that both versions
// are counted over the same time.
func (c *counter) trialFor(r Route) *trial {
	if c.trial != nil && c.trial.version != r.Trial {
		c.trial = nil
	}
	if c.trial == nil && len(r.Canaries) > 0 {
		c.trial = &trial{version: r.Trial, stats: api.CanaryStats{Job: r.Job}}
	}
	return c.trial
}

// policy returns how to choose among the route's tasks for a request. A new version gets an equal share, so that its errors show.
func (r *route) policy(req *http.Request) balancer.Policy {
	if len(r.canaries) > 0 {
		return balancer.EqualShares
	}
	for _, log := range r.versions {
		if log.needsSample() {
			return balancer.EqualShares
		}
	}
	if opensStream(req) {
		return balancer.FewestOpen
	}
	return balancer.FewestWaiting
}

// countTry counts a request that was sent to b. One that is repeated counts for each task, or the repeat would hide a canary's failure.
func (r *route) countTry(b *backend, status int) {
	if log := r.versions[b]; log != nil {
		log.add(status)
	}

	t := r.trial
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	count := &t.stats.Stable
	if slices.Contains(r.canaries, b) {
		count = &t.stats.Canary
	}
	count.Total++
	if status >= http.StatusInternalServerError {
		count.Failed++
	}
}

// CanaryStats returns the requests that this node has passed on for each job with canaries, in any order.
func (p *Proxy) CanaryStats() (out []api.CanaryStats) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.counters {
		if t := c.trial; t != nil {
			t.mu.Lock()
			out = append(out, t.stats)
			t.mu.Unlock()
		}
	}
	return out
}
