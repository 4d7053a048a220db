package jobview

import (
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/peer/core/rights"
	"github.com/exitae337/orchestergo/peer/core/warnings"
)

// takenNames warns if a job takes a DNS name from a job of another project. Nodes refuse that to a deploy token.
func (w Write) takenNames(ctx context.Context, c console.Client) {
	if !slices.ContainsFunc(slices.Concat(w.Jobs, w.Before), warnings.ChoosesNames) {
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
		if !runs(job) {
			continue
		}

		var current *api.Job
		if old, existed := w.before(job.Name); existed && runs(old) {
			current = &old
		}

		for _, warning := range warnings.TakenNames(&cluster, current, &job) {
			w.Report.Warnf("%s", warning.Detail)
		}
	}
}
