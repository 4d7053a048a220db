package httpproxy

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const (
	requestsKept = 100 // for each version
	versionsKept = 4   // for each job; a deploy compares the new one with one whose tasks are gone
	sampleSize   = 10  // the requests that a deploy needs to judge a version
	recentTime   = 10 * time.Second
)

// A versionLog has the results of the latest requests to the tasks of one version of a job.
type versionLog struct {
	hash string
	idle bool // the version had no ready task in the last table; guarded by the mutex of the Proxy

	mu      sync.Mutex
	results [requestsKept]result // a ring
	next    int
}

type result struct {
	at     time.Time // zero if the entry is unused
	failed bool
}

// versionLog returns the log of a version that has a ready task. A version that is deployed again starts with an empty log, since the cause
// of its errors may be gone.
func (c *counter) versionLog(hash string) *versionLog {
	log := &versionLog{hash: hash}
	if at := slices.IndexFunc(c.versions, func(v *versionLog) bool { return v.hash == hash }); at >= 0 {
		if !c.versions[at].idle {
			log = c.versions[at]
		}
		c.versions = slices.Delete(c.versions, at, at+1)
	}

	c.versions = append(c.versions, log)
	c.versions = c.versions[max(0, len(c.versions)-versionsKept):]
	return log
}

func (v *versionLog) add(status int) {
	if status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout {
		return
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	v.results[v.next] = result{at: time.Now(), failed: status >= http.StatusInternalServerError}
	v.next = (v.next + 1) % requestsKept
}

// needsSample reports whether the version has only failed so far, but too seldom for a deploy to
// reject it. The balancer must not take its requests away yet.
func (v *versionLog) needsSample() bool {
	v.mu.Lock()
	defer v.mu.Unlock()

	isSmall := v.next > 0 && v.results[sampleSize-1].at.IsZero()
	return isSmall && !slices.ContainsFunc(v.results[:v.next], func(r result) bool { return !r.failed })
}

func (v *versionLog) stats(job string) api.VersionStats {
	v.mu.Lock()
	defer v.mu.Unlock()

	s := api.VersionStats{Job: job, TemplateHash: v.hash}
	for _, r := range v.results {
		if r.at.IsZero() {
			break
		}
		s.Total++
		if r.failed {
			s.Errors++
		}
		if time.Since(r.at) < recentTime {
			s.Recent++
		}
	}
	return s
}

// VersionStats returns the latest requests that this node has passed on, for each job and version, in any order.
func (p *Proxy) VersionStats() (out []api.VersionStats) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for job, c := range p.counters {
		for _, v := range c.versions {
			out = append(out, v.stats(job))
		}
	}
	return out
}
