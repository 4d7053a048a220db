package jobcmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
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
with exit code 6. A job or project without canaries is an error: they may have been rolled back.`,
		Example: `  orch update web --image shop:1.8 --canary 1 && orch promote web
  orch promote -p shop`,
		RunE: p.promoteAll,
	}
	cli.ProjectFlag(env, cmd, &p.project)
	return p.register(cmd)
}

func (p *promoteCommand) promoteAll(cmd *cobra.Command, names []string) error {
	if p.project != "" {
		err := cli.WithTimeout(p.env, cmd, func(ctx context.Context, c cli.Client) (err error) {
			names, err = p.inProject(ctx, c, names)
			return err
		})
		if err != nil {
			return err
		}
	}
	if err := cli.JobNames(cmd, names); err != nil {
		return err
	}
	return p.run(cmd, names)
}

// inProject returns the jobs of the named services of the project or, without names, all of its jobs that have canaries.
func (p *promoteCommand) inProject(ctx context.Context, c cli.Client, services []string) (waiting []string, _ error) {
	names, err := cli.InProject(ctx, c, p.project, services)
	if err != nil || len(services) > 0 {
		return names, err
	}
	jobs, err := c.Jobs(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot find the canaries of %s: %w", p.project, err)
	}
	for _, job := range jobs {
		if job.Update.Canary > 0 && slices.Contains(names, job.Name) {
			waiting = append(waiting, job.Name)
		}
	}
	if len(waiting) == 0 {
		return nil, api.Errorf(api.Stale, "the project %s has no canaries", p.project).
			WithHint("orch ps -o wide -p %s shows what runs", p.project)
	}
	return waiting, nil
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
	job.Update.Canary, job.Update.Paused = 0, false
	return c.Put(ctx, job, api.WriteOptions{IfMatch: job.ETag, KeepDigest: true})
}

func untilPromoted(ctx context.Context, j *progress.Job, before progress.Status) error {
	old := before.Templates()
	delete(old, before.Job.Template)
	j.Stable = time.Second
	return untilReached(ctx, j, before, old)
}
