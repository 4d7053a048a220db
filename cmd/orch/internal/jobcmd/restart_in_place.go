package jobcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// To the cluster, the restart of a job is an update: each task gets a new container, perhaps on another node. docker restart keeps the
// container and its files. To do the same, --in-place restarts the tasks of a running service one by one.

// restartInPlace begins to restart the tasks of a service in their containers. It returns nil if the job has to be restarted as a whole.
func (ch *jobChange) restartInPlace(ctx context.Context, c cli.Client, j *progress.Job,
	before progress.Status) (*progress.RollingRestart, error) {
	restarter, ok := c.(api.TaskRestarter)
	someRun := slices.ContainsFunc(before.Tasks, api.Task.Runs)
	if !ok || !someRun || before.Job.Type == api.BatchJob || before.Job.Update.Canary > 0 {
		return nil, nil
	}

	why, err := whyReplaced(ctx, c, before)
	if err != nil {
		return nil, err
	}
	if why != "" {
		fmt.Fprintf(ch.env.Stderr, "warning: the tasks of %s are replaced and may lose their files outside volumes, since %s\n",
			j.Name, why)
		return nil, nil
	}

	options := api.TaskRestart{StopTimeout: ch.stopTimeout}
	restart := j.NewRollingRestart(before, func(ctx context.Context, id string) (api.Task, error) {
		t, err := restarter.RestartTaskWith(ctx, id, options)
		if options.StopTimeout == nil || api.CodeOf(err) != api.BadQuery {
			return t, err
		}

		fmt.Fprintln(ch.env.Stderr, "warning: -t is ignored, since the node runs an earlier release of orch")
		options.StopTimeout = nil
		return restarter.RestartTaskWith(ctx, id, options)
	})
	return restart, restart.Begin(ctx)
}

// whyReplaced returns why a restart of the running tasks would not do what the user asks of the service, or "".
func whyReplaced(ctx context.Context, c cli.Client, s progress.Status) (string, error) {
	for _, t := range s.Tasks {
		switch {
		case t.State == api.Failed, t.State == api.Complete:
			return fmt.Sprintf("%s is %s", t.ID, t.State), nil
		case t.Serving != nil, t.TemplateHash != s.Job.Template:
			return t.ID + " is being replaced already", nil
		}
	}
	if s.Job.Pull != "always" {
		return "", nil
	}

	// A dry run without the digest asks the registry for it.
	job := s.Job.Spec()
	job.Digest = ""
	planned, err := c.Plan(ctx, job, false, api.WriteOptions{})
	if err != nil || planned.Digest != "" && planned.Digest == s.Job.Digest {
		return "", err
	}
	return "the job always pulls its image, and there may be a newer one", nil
}
