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
	minRequests   = 10               // the number of requests needed to judge a version
	minRecent     = 5                // the number of requests in the last ten seconds that justifies waiting for more
	requestsWait  = 20 * time.Second // the time needed to reach minRequests at that rate
	requestsEvery = 250 * time.Millisecond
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
	oldFailed := oldStats.Total > 0 && 2*oldStats.Errors >= oldStats.Total
	successes := newStats.Total - newStats.Errors
	switch {
	case oldFailed, 10*successes > max(newStats.Total, minRequests):
		// Either the old version already failed at least half of its requests, or more than 10% succeed now.
		return noObjection
	case newStats.Total >= minRequests:
		return onlyErrors
	case oldStats.Recent+newStats.Recent >= minRecent:
		return undecided
	}
	return noObjection
}

// checkRequests warns if the new version of a service answers nearly all requests with errors. With --atomic it fails instead.
func (a *applier) checkRequests(ctx context.Context, c console.Client, s *rollout) error {
	// Only a watched deploy that updates an existing service with a domain has two versions to compare.
	before, existed := a.plan.stored[s.Job.Name]
	if a.plan.purpose != toDeploy || a.opts.Detach || !existed || !s.changed || len(s.Job.Domains) == 0 {
		return nil
	}

	old, next := awaitRequests(ctx, c, before)
	if judgeRequests(old, next) != onlyErrors {
		return nil
	}

	a.observer.Observe(RequestsFailed{Job: s.Job.Name, Old: old, New: next, Fatal: a.opts.Atomic})
	if !a.opts.Atomic {
		return nil
	}
	return exit.Status(exit.Failed)
}

// awaitRequests returns the request statistics of a job's previous and current versions. It polls for up to requestsWait, until there are
// enough requests to judge the current version. Both results are empty if the deploy did not replace the tasks, or if the node does not
// count requests.
func awaitRequests(ctx context.Context, c console.Client, previous api.Job) (oldStats, newStats api.VersionStats) {
	ctx, cancel := context.WithTimeout(ctx, requestsWait)
	defer cancel()
	reader, err := console.As[api.StatsReader](c)
	if err != nil {
		return oldStats, newStats
	}
	current, err := c.Job(ctx, previous.Name)
	if err != nil || current.Template == previous.Template {
		return oldStats, newStats
	}

	for {
		stats, err := reader.Stats(ctx, api.StatsFilter{Names: []string{previous.Name}, Versions: true})
		for _, v := range stats.Versions {
			switch v.TemplateHash {
			case previous.Template:
				oldStats = v
			case current.Template:
				newStats = v
			}
		}
		if err != nil || judgeRequests(oldStats, newStats) != undecided || !timing.Sleep(ctx, requestsEvery) {
			return oldStats, newStats
		}
	}
}
