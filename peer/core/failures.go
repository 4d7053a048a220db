package core

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// failureMemory tracks recent failures on this node. [Tasks] and [Prefetcher] record them, and [Bidder] refuses tasks
// that would probably fail again.
type failureMemory struct {
	*basis

	failures     map[string]*recentFailures // by job
	absentImages map[string]time.Time       // images that do not exist for this host's platform, and when that was found out
}

// recentFailures is what a node remembers of the tasks of one job that have failed on it recently.
type recentFailures struct {
	hash          string // the template hash of the tasks
	count         int
	failedAt      time.Time // the time of the last failure
	excludedUntil time.Time // this node sits out the auctions of the job until then
	task          string    // the task that failed last
}

// recordFailure records that a task failed on this node, and temporarily excludes the node from the job's auctions.
// Otherwise a node where every task fails immediately would always look the emptiest and win again.
func (m *failureMemory) recordFailure(assignment *record.Assignment, now time.Time) {
	for job, entry := range m.failures {
		if now.Sub(entry.failedAt) > record.SteadyAfter {
			delete(m.failures, job)
		}
	}

	entry := m.failures[assignment.Key.Job]
	if entry == nil || entry.hash != assignment.Hash {
		entry = &recentFailures{hash: assignment.Hash}
		m.failures[assignment.Key.Job] = entry
	}

	// Count the failure only if the previous exclusion has ended.
	if !now.Before(entry.excludedUntil) {
		entry.count++
	}

	entry.failedAt = now
	entry.excludedUntil = now.Add(exclusionPeriod(assignment, entry.count, now))
	entry.task = assignment.Key.String()
}

// recordSuccess records that a batch task has completed on this node. The node is then not the cause of the job's failures, so a few
// failing tasks do not exclude it for longer and longer.
func (m *failureMemory) recordSuccess(job string) {
	if entry := m.failures[job]; entry != nil {
		entry.count = 0
	}
}

// exclusionPeriod returns how long this node stays out of a job's auctions after the assignment has failed.
func exclusionPeriod(assignment *record.Assignment, nodeFailures int, now time.Time) time.Duration {
	// Outlast the slot's own backoff, so that other nodes are tried first.
	const maxJitter = 1
	failures := max(nodeFailures, assignment.Failures)
	period := 2 * bidding.Backoff(failures, maxJitter)

	failedToStart := assignment.StartedAt.IsZero() && !assignment.AcceptedAt.IsZero()
	if !failedToStart {
		return period
	}

	// Wait at least as long as the start took, because other nodes may learn of the failure late.
	startDuration := min(now.Sub(assignment.AcceptedAt), bidding.BackoffMax)
	return max(period, startDuration)
}

// clearFailures forgets the failures of a job.
func (m *failureMemory) clearFailures(job string) { delete(m.failures, job) }

// failuresAndRefusal returns how often the job version with the given hash has recently failed on this node. While the
// node is backing off from the job, it also returns the refusal to give in auctions.
func (m *failureMemory) failuresAndRefusal(job, hash string, now time.Time) (failures int, refusal *api.Refusal) {
	entry := m.failures[job]
	if entry == nil || entry.hash != hash {
		return 0, nil
	}

	age := now.Sub(entry.failedAt)
	if age >= record.SteadyAfter {
		return 0, nil
	}

	remaining := entry.excludedUntil.Sub(now)
	if remaining <= 0 {
		return entry.count, nil
	}

	message := fmt.Sprintf("task %s failed here %s ago, backing off for another %s",
		entry.task, age.Round(time.Second), remaining.Round(time.Second))
	return entry.count, temporaryRefusal(bidding.CodeExcluded, remaining.Round(time.Millisecond), message)
}

// noteMissingPlatform records that a pull found no image for this host's platform. Later bids use this result, because a
// bid must not wait for a registry.
func (m *failureMemory) noteMissingPlatform(image string, now time.Time) {
	for other, at := range m.absentImages {
		if now.Sub(at) >= world.MissingImageRetryDelay {
			delete(m.absentImages, other)
		}
	}
	m.absentImages[image] = now
}

// platformRefusal returns a refusal if a recent pull showed that the image does not exist for this host's platform, and
// nil otherwise.
func (m *failureMemory) platformRefusal(image string, now time.Time) *api.Refusal {
	failedAt, known := m.absentImages[image]
	if !known {
		return nil
	}

	remaining := failedAt.Add(world.MissingImageRetryDelay).Sub(now)
	if remaining <= 0 {
		return nil
	}

	message := fmt.Sprintf("image %s does not exist for %s/%s", image, m.cfg.OS, m.cfg.Arch)
	return temporaryRefusal(bidding.CodeNoPlatform, remaining.Round(time.Second), message)
}
