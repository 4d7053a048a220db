package deploy

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A service without a health check counts as working as soon as it listens. To catch broken versions, a deploy also compares the error
// rates of the old and new versions, using the request counts of the domain proxies.

const (
	minRequests          = 10               // the number of requests needed to judge a version
	minRecent            = 5                // the number of requests in the last ten seconds that justifies waiting for more
	requestsWait         = 20 * time.Second // the time needed to reach minRequests at that rate
	requestsPollInterval = 250 * time.Millisecond
)

// A verdict is the assessment of a new version based on its responses to requests.
type verdict int

const (
	noObjection verdict = iota
	undecided           // more requests are about to come
	onlyErrors
)

// judgeRequests compares the request statistics of a service's old and new versions. It returns onlyErrors if the new version has failed at
// least 90% of a large enough sample, and undecided if the sample is too small but more requests are expected soon.
func judgeRequests(oldStats, newStats api.VersionStats) verdict {
	// The new version is not to blame if the old one already failed at least half of its requests.
	if oldStats.Total > 0 && 2*oldStats.Errors >= oldStats.Total {
		return noObjection
	}

	// Accept the new version once more than 10% of a full sample has succeeded.
	successes := newStats.Total - newStats.Errors
	sampleSize := max(newStats.Total, minRequests)
	if 10*successes > sampleSize {
		return noObjection
	}

	if newStats.Total >= minRequests {
		return onlyErrors
	}

	// The sample is too small. Waiting helps only if the service has traffic.
	if oldStats.Recent+newStats.Recent >= minRecent {
		return undecided
	}
	return noObjection
}

// checkRequests warns if the new version of a service answers nearly all requests with errors. With --atomic it fails instead.
func (a *applier) checkRequests(ctx context.Context, c console.Client, s *rollout) error {
	if a.plan.purpose != toDeploy || a.opts.Detach {
		return nil
	}
	if len(s.Job.Domains) == 0 {
		return nil // only requests to domains are counted
	}
	previous, existed := a.plan.stored[s.Job.Name]
	if !existed || !s.changed {
		return nil // there is only one version, so nothing to compare
	}

	oldStats, newStats := awaitRequestStats(ctx, c, previous)
	if judgeRequests(oldStats, newStats) != onlyErrors {
		return nil
	}

	a.observer.Observe(RequestsFailed{Job: s.Job.Name, Old: oldStats, New: newStats, Fatal: a.opts.Atomic})
	if a.opts.Atomic {
		return exit.Status(exit.Failed)
	}
	return nil
}

// awaitRequestStats returns the request statistics of a job's previous and current versions, or zero values if there are
// none. It polls for up to requestsWait, until there are enough requests to judge the current version.
func awaitRequestStats(ctx context.Context, c console.Client, previous api.Job) (oldStats, newStats api.VersionStats) {
	ctx, cancel := context.WithTimeout(ctx, requestsWait)
	defer cancel()

	var none api.VersionStats
	current, err := c.Job(ctx, previous.Name)
	if err != nil {
		return none, none
	}
	if current.Template == previous.Template {
		return none, none // the deploy did not replace the tasks
	}

	for {
		stats, err := c.Stats(ctx, api.StatsFilter{Names: []string{previous.Name}, Versions: true})
		for _, version := range stats.Versions {
			switch version.TemplateHash {
			case previous.Template:
				oldStats = version
			case current.Template:
				newStats = version
			}
		}

		// After an error, return the statistics collected so far.
		if err != nil || judgeRequests(oldStats, newStats) != undecided {
			return oldStats, newStats
		}
		if !timing.Sleep(ctx, requestsPollInterval) {
			return oldStats, newStats
		}
	}
}
