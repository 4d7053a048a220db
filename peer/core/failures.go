package core

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A failureMemory owns what has lately gone wrong on this node. [Tasks] and [Prefetcher] add to it, and [Bidder] refuses what would fail
// again.
type failureMemory struct {
	*basis

	failures     map[string]*recentFailures // by job
	absentImages map[string]time.Time       // images that do not exist for this machine's platform, and when that was found out
}

// recentFailures is what a node remembers of the tasks of one job that have failed on it lately.
type recentFailures struct {
	hash  string // the template hash of the tasks
	count int
	at    time.Time // the time of the last failure
	until time.Time // this node sits out the auctions of the job until then
	task  string    // the task that failed last
}

// blame records that a task failed here, and excludes this node from the job's auctions for a while. Otherwise a node where every task
// fails at once would always look the emptiest. The exclusion outlasts the slot's own backoff, so that other nodes come first. It also
// lasts at least as long as the failed start, since other nodes may learn of the failure late. Further failures during the exclusion
// count as the same failure.
func (m *failureMemory) blame(a *record.Assignment, now time.Time) {
	for job, f := range m.failures {
		if now.Sub(f.at) > record.SteadyAfter {
			delete(m.failures, job)
		}
	}

	f := m.failures[a.Key.Job]
	if f == nil || f.hash != a.Hash {
		f = &recentFailures{hash: a.Hash}
		m.failures[a.Key.Job] = f
	}
	if !now.Before(f.until) {
		f.count++
	}

	pause := 2 * bidding.Backoff(max(f.count, a.Failures), 1)
	if a.StartedAt.IsZero() && !a.AcceptedAt.IsZero() {
		pause = max(pause, min(now.Sub(a.AcceptedAt), bidding.BackoffMax))
	}

	f.at = now
	f.until = now.Add(pause)
	f.task = a.Key.String()
}

// forgive forgets the failures of a job.
func (m *failureMemory) forgive(job string) { delete(m.failures, job) }

// excluded returns how often tasks of a job with that template hash have failed here lately and, while this node sits out the job's
// auctions for that, the refusal that says so.
func (m *failureMemory) excluded(job, hash string, now time.Time) (failures int, refusal *api.Refusal) {
	f := m.failures[job]
	if f == nil || f.hash != hash || now.Sub(f.at) >= record.SteadyAfter {
		return 0, nil
	}

	if left := f.until.Sub(now); left > 0 {
		refusal = &api.Refusal{
			Code: bidding.CodeExcluded, Retry: bidding.RetryAfter, After: api.Duration(left.Round(time.Millisecond)),
			Reason: fmt.Sprintf("%s failed here %s ago, backing off for another %s", f.task, now.Sub(f.at).Round(time.Second),
				left.Round(time.Second)),
		}
	}
	return f.count, refusal
}

// noteAbsent remembers that an image does not exist for the platform of this machine. A bid must not wait for a registry, so a node finds
// that out when it pulls the image.
func (m *failureMemory) noteAbsent(image string, now time.Time) {
	for other, at := range m.absentImages {
		if now.Sub(at) >= world.ImageAbsentFor {
			delete(m.absentImages, other)
		}
	}
	m.absentImages[image] = now
}

// absentImage returns the refusal of tasks whose image was lately found not to exist for the platform of this machine, or nil.
func (m *failureMemory) absentImage(image string, now time.Time) *api.Refusal {
	at, known := m.absentImages[image]
	left := at.Add(world.ImageAbsentFor).Sub(now)
	if !known || left <= 0 {
		return nil
	}
	return &api.Refusal{
		Code: bidding.CodeNoPlatform, Retry: bidding.RetryAfter, After: api.Duration(left.Round(time.Second)),
		Reason: fmt.Sprintf("image %s does not exist for %s/%s", image, m.cfg.OS, m.cfg.Arch),
	}
}
