package jobcmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy"
)

// likeKey is the key of the job that [WithLike] puts into a context.
type likeKey struct{}

// WithLike returns a context in which orch run --like takes job, which need not be stored, and looks for none.
func WithLike(ctx context.Context, job api.Job) context.Context {
	return context.WithValue(ctx, likeKey{}, job)
}

// findLike returns the job that --like names, without its hooks. If the cluster has none of that name, it comes from the Compose file in
// this directory.
func (r *runCommand) findLike(cmd *cobra.Command) (job api.Job, err error) {
	if given, ok := cmd.Context().Value(likeKey{}).(api.Job); ok {
		return given, nil
	}
	name := JobOfService(r.env, cmd, r.like)
	badName := cli.CheckJobName(name) // a service can have a name that no job can
	if badName == nil {
		err = cli.WithTimeout(r.env, cmd, func(ctx context.Context, c cli.Client) (err error) {
			job, err = r.stableVersion(ctx, c, name)
			return err
		})
	}
	missing := badName != nil || api.CodeOf(err) == api.JobNotFound
	switch {
	case missing && deploy.FileMayHave(cmd.Context(), r.env, name):
		err = cli.WithClient(r.env, cmd, func(ctx context.Context, c cli.Client) (err error) {
			job, err = deploy.OneOff(ctx, r.env, c, name, r.dryRun)
			return err
		})
	case badName != nil:
		return job, badName
	case err == nil:
		err = deploy.CheckManual(job)
	}
	if err != nil {
		return job, fmt.Errorf("cannot run a task like those of %s: %w", name, err)
	}
	job.PostStart, job.PreStop = nil, nil // they expect the program of the service
	delete(job.Labels, api.LabelPreStartOf)
	delete(job.Labels, api.LabelPreStartImage)
	deploy.MarkOneOff(&job)
	return job, nil
}

// stableVersion returns the named job or, while it has canaries, the version of its other tasks.
func (r *runCommand) stableVersion(ctx context.Context, c cli.Client, name string) (api.Job, error) {
	job, err := c.Job(ctx, name)
	if err != nil || job.Update.Canary == 0 {
		return job, err
	}
	stable, err := earlierVersion(ctx, c, name, "")
	if err != nil {
		return job, err
	}
	fmt.Fprintf(r.env.Stderr, "%s waits at its canaries, so this runs the version of its old tasks\n", name)
	stable.Status = job.Status
	return stable, nil
}
