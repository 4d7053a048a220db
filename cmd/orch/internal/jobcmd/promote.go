package jobcmd

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

type promoteCommand struct {
	jobChange
	project string
}

// NewPromoteCommand returns the command orch promote.
func NewPromoteCommand(env *cli.Env) *cobra.Command {
	p := &promoteCommand{}
	p.jobChange = jobChange{env: env, verb: "promote", timeout: jobspec.Seconds(10 * time.Minute), write: promote, wait: untilPromoted}
	cmd := &cobra.Command{
		Use:   "promote JOB...",
		Short: "Give all tasks the version that the canaries run",
		Long: `Go on with an update that waits at its canaries, and wait until all tasks are replaced.

If a new task fails, the job goes back to the version before the canaries, and promote ends
with exit code 6. A job or project without canaries is an error: they may have been rolled back.

With -p, promote waits for a deploy of the project that still runs, and then follows the
order of depends_on.`,
		Example: `  orch update web --image shop:1.8 --canary 1 && orch promote web
  orch promote -p shop`,
		RunE: p.promoteAll,
	}
	cli.ProjectFlag(env, cmd, &p.project)
	return p.register(cmd)
}

func (p *promoteCommand) promoteAll(cmd *cobra.Command, names []string) error {
	if p.project == "" {
		if err := cli.JobNames(cmd, names); err != nil {
			return err
		}
		return p.run(cmd, names)
	}
	if err := cli.CheckFormat[api.Job](&p.FormatFlags, p.env, cmd); err != nil {
		return err
	}
	all := deploy.Promotion{Project: p.project, Services: names, Format: p.FormatFlags, Timeout: p.timeout, Detach: p.detach}
	return all.Run(p.env, cmd)
}

// promote lets the update of the named job go on beyond its canaries.
func promote(ctx context.Context, c cli.Client, name string) (api.Written, error) {
	job, err := c.Job(ctx, name)
	if err != nil {
		return api.Written{}, err
	}
	if job.Update.Canary == 0 {
		return api.Written{}, api.Errorf(api.Stale, "it has no canaries").WithHint("orch history %s shows which version it has", name)
	}
	return deploy.Promote(ctx, c, job)
}

func untilPromoted(ctx context.Context, j *progress.Job, before progress.Status) error {
	old := before.Templates()
	delete(old, before.Job.Template)
	j.Stable = time.Second
	return untilReached(ctx, j, before, old)
}
