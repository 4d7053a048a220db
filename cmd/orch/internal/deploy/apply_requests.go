package deploy

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A service without a health check is good as soon as it listens. So a deploy also compares the responses of the new version with those of
// the old one, as the proxies of the domains have counted them.

const (
	minRequests   = 10               // that a version must have got to be judged
	minRecent     = 5                // requests in the last ten seconds, for which it is worth waiting for more
	requestsWait  = 20 * time.Second // for minRequests at that rate
	requestsEvery = 250 * time.Millisecond
)

// A verdict is what the requests say about a new version.
type verdict int

const (
	noObjection verdict = iota
	undecided           // more requests are about to come
	onlyErrors
)

// judgeRequests returns the verdict about the version next, which replaces old.
func judgeRequests(old, next api.VersionStats) verdict {
	oldFailed := old.Total > 0 && 2*old.Errors >= old.Total
	successes := next.Total - next.Errors
	switch {
	case oldFailed, 10*successes > max(next.Total, minRequests):
		return noObjection
	case next.Total >= minRequests:
		return onlyErrors
	case old.Recent+next.Recent >= minRecent:
		return undecided
	}
	return noObjection
}

// checkRequests warns if the new version of a service answers nearly all requests with errors. With --atomic it fails instead.
func (a *applier) checkRequests(ctx context.Context, c console.Client, s *rollout) error {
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

// awaitRequests returns the requests of a job's version before the deploy and of its current one, once they allow a verdict. Both are empty
// if the tasks were not replaced, or if the node does not count them.
func awaitRequests(ctx context.Context, c console.Client, before api.Job) (old, next api.VersionStats) {
	ctx, cancel := context.WithTimeout(ctx, requestsWait)
	defer cancel()
	reader, err := console.As[api.StatsReader](c)
	if err != nil {
		return old, next
	}
	now, err := c.Job(ctx, before.Name)
	if err != nil || now.Template == before.Template {
		return old, next
	}

	for {
		stats, err := reader.Stats(ctx, api.StatsFilter{Names: []string{before.Name}, Versions: true})
		for _, v := range stats.Versions {
			switch v.TemplateHash {
			case before.Template:
				old = v
			case now.Template:
				next = v
			}
		}
		if err != nil || judgeRequests(old, next) != undecided || !timing.Sleep(ctx, requestsEvery) {
			return old, next
		}
	}
}
