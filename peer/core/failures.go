package core

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// failureMemory tracks recent failures on this node. [Tasks] and [Prefetcher] record them, and [Bidder] refuses tasks that would
// probably fail again.
type failureMemory struct {
	*basis

	failures     map[string]*recentFailures // by job
	absentImages map[string]time.Time       // images that do not exist for this host's platform, and when that was found out
}

// recentFailures is what a node remembers of the tasks of one job that have failed on it recently.
type recentFailures struct {
	hash  string // the template hash of the tasks
	count int
	at    time.Time // the time of the last failure
	until time.Time // this node sits out the auctions of the job until then
	task  string    // the task that failed last
}

// recordFailure records that a task failed on this node, and temporarily excludes the node from the job's auctions. Otherwise a node where
// every task fails immediately would always look the emptiest and win again.
func (m *failureMemory) recordFailure(a *record.Assignment, now time.Time) {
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

	// Count the failure only if the previous exclusion has ended.
	if !now.Before(f.until) {
		f.count++
	}

	// Outlast the slot's own backoff, so that other nodes are tried first. Also wait at least as long as a failed start took, because
	// other nodes may learn of the failure late.
	exclusion := 2 * bidding.Backoff(max(f.count, a.Failures), 1)
	if a.StartedAt.IsZero() && !a.AcceptedAt.IsZero() {
		exclusion = max(exclusion, min(now.Sub(a.AcceptedAt), bidding.BackoffMax))
	}

	f.at = now
	f.until = now.Add(exclusion)
	f.task = a.Key.String()
}

// clearFailures forgets the failures of a job.
func (m *failureMemory) clearFailures(job string) { delete(m.failures, job) }

// excluded returns the number of recent failures on this node for the given job and template hash. While the node is backing off from
// the job, it also returns the refusal to give in auctions.
func (m *failureMemory) excluded(job, hash string, now time.Time) (failures int, refusal *api.Refusal) {
	f := m.failures[job]
	if f == nil || f.hash != hash || now.Sub(f.at) >= record.SteadyAfter {
		return 0, nil
	}

	if remaining := f.until.Sub(now); remaining > 0 {
		refusal = &api.Refusal{
			Code: bidding.CodeExcluded, Retry: bidding.RetryAfter, After: api.Duration(remaining.Round(time.Millisecond)),
			Reason: fmt.Sprintf("%s failed here %s ago, backing off for another %s", f.task, now.Sub(f.at).Round(time.Second),
				remaining.Round(time.Second)),
		}
	}
	return f.count, refusal
}

// noteMissingPlatform records that a pull found no image for this host's platform. Later bids use this result, because a bid must not wait
// for a registry.
func (m *failureMemory) noteMissingPlatform(image string, now time.Time) {
	for other, at := range m.absentImages {
		if now.Sub(at) >= world.ImageAbsentFor {
			delete(m.absentImages, other)
		}
	}
	m.absentImages[image] = now
}

// platformRefusal returns a refusal if a recent pull showed that the image does not exist for this host's platform, and nil otherwise.
func (m *failureMemory) platformRefusal(image string, now time.Time) *api.Refusal {
	foundAt, known := m.absentImages[image]
	remaining := foundAt.Add(world.ImageAbsentFor).Sub(now)
	if !known || remaining <= 0 {
		return nil
	}
	return &api.Refusal{
		Code: bidding.CodeNoPlatform, Retry: bidding.RetryAfter, After: api.Duration(remaining.Round(time.Second)),
		Reason: fmt.Sprintf("image %s does not exist for %s/%s", image, m.cfg.OS, m.cfg.Arch),
	}
}
