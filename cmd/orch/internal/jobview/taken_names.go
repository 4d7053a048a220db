package jobview

import (
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

// takenNames warns if a job takes a DNS name from a job of another project. Nodes refuse that to a deploy token.
func (w Write) takenNames(ctx context.Context, c console.Client) {
	hasNames := func(job api.Job) bool {
		return job.Labels[api.LabelNetworks] != "" || len(job.Aliases) > 0 || job.Hostname != ""
	}
	if !slices.ContainsFunc(slices.Concat(w.Jobs, w.Before), hasNames) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	all, err := c.Jobs(ctx)
	if err != nil {
		return
	}

	runs := func(job api.Job) bool {
		return job.Replicas > 0 && (job.Status == nil || job.Status.State != api.JobStopped)
	}
	var cluster rights.Cluster
	for _, job := range all {
		cluster.Jobs = append(cluster.Jobs, rights.Job{Versions: []*api.Job{&job}, Created: job.CreatedAt.UnixMilli(), Runs: runs(job)})
	}

	for _, job := range w.Jobs {
		var current *api.Job
		if old, existed := w.before(job.Name); existed && runs(old) {
			current = &old
		}

		warned := map[string]bool{}
		for contest := range cluster.Contests(current, &job) {
			if contest.Displaces && runs(job) && !warned[contest.Name] {
				warned[contest.Name] = true
				w.Report.Warnf("%s", contest.Describe(&job))
			}
		}
	}
}
