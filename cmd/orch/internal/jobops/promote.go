package jobops

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// Promote lets the updates of the named jobs continue beyond their canaries.
func (ch Changer) Promote(ctx context.Context, names []string) error {
	return ch.Apply(ctx, Change{Verb: verbPromote, Write: promote, Wait: untilPromoted}, names)
}

// PromoteProject is [deploy.Deployer.Promote] with the settings of ch.
func (ch Changer) PromoteProject(ctx context.Context, project string, services []string) error {
	return ch.deployer().Promote(ctx, project, services, deploy.Options{Detach: ch.Detach, Timeout: ch.Timeout})
}

// promote lets the update of the named job go on beyond its canaries.
func promote(ctx context.Context, c console.Client, name string) (api.Written, error) {
	job, err := c.Job(ctx, name)
	if err != nil {
		return api.Written{}, err
	}
	if job.Update.Canary == 0 {
		return api.Written{}, api.Errorf(api.Stale, "the job has no canaries").WithHint("to see its current version, run: orch history %s", name)
	}
	return deploy.PromoteJob(ctx, c, job)
}

func untilPromoted(ctx context.Context, j *progress.Job, before progress.Status) error {
	old := before.Templates()
	delete(old, before.Job.Template)
	j.Stable = progress.DefaultStable
	return UntilReached(ctx, j, before, old)
}
