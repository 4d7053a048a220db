package dashboard

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// A canary is a job whose update waits to be promoted.
type canary struct {
	jobRow
	stats *api.CanaryStats // nil if its requests are not counted
}

// isAtCanary reports whether the update of j waits to be promoted.
func (j jobRow) isAtCanary() bool { return j.Update.Canary > 0 && !j.Idle() }

// canariesOf returns those of jobs that wait to be promoted, with their requests from u.
func canariesOf(u uses, jobs ...jobRow) (all []canary) {
	for _, j := range jobs {
		if !j.isAtCanary() {
			continue
		}
		c := canary{jobRow: j}
		if at := slices.IndexFunc(u.canaries, func(s api.CanaryStats) bool { return s.Job == j.Name }); at >= 0 {
			c.stats = &u.canaries[at]
		}
		all = append(all, c)
	}
	return all
}

// canariesIn returns the canaries of the projects. It queries the nodes only if there are any.
func (p *Page) canariesIn(ctx context.Context, projects []project) []canary {
	var jobs []jobRow
	var filter api.StatsFilter
	for _, project := range projects {
		for _, j := range project.Jobs {
			if j.isAtCanary() {
				jobs = append(jobs, j)
				filter.Names = append(filter.Names, j.Name)
			}
		}
	}
	if len(jobs) == 0 {
		return nil
	}
	return canariesOf(p.uses(ctx, filter), jobs...)
}

// ErrorRates compares the failed requests of the new tasks with those of the old ones.
func (c canary) ErrorRates() string {
	rate := func(n api.RequestCount) string {
		if n.Total == 0 {
			return "no requests yet"
		}
		return fmt.Sprintf("%.1f%% (%d of %d)", 100*float64(n.Failed)/float64(n.Total), n.Failed, n.Total)
	}

	switch {
	case len(c.Domains) == 0:
		return "Error rates are only measured for jobs with a domain. Check the logs before you promote the canary."
	case c.stats == nil:
		return "The error rates are not available."
	}
	return fmt.Sprintf("Canary errors: %s. Old task errors: %s.", rate(c.stats.Canary), rate(c.stats.Stable))
}
