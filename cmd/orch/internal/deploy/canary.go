package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// askForCanaries applies --canary, which overrides x-orch-canary, to the services of the plan.
func (d *command) askForCanaries(cmd *cobra.Command) error {
	if !cmd.Flags().Changed("canary") {
		return nil
	}
	if d.canary < 0 || d.canary > api.MaxReplicas {
		return exit.Usagef("--canary %d is not a number of tasks", d.canary)
	}
	for i := range d.plan.Services {
		d.plan.Services[i].Job.Update.Canary = d.canary
	}
	return nil
}

// showCanaries says which jobs wait at their canaries and how these do, and which were updated whole although they asked for some.
func (d *command) showCanaries(ctx context.Context, c cli.Client) error {
	asking := slices.DeleteFunc(d.plan.Jobs(), func(j api.Job) bool { return j.Update.Canary == 0 })
	var waiting []api.Job
	for _, asked := range asking {
		limited, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
		job, err := c.Job(limited, asked.Name)
		cancel()
		old, existed := d.jobs[asked.Name]
		switch {
		case err != nil:
			return fmt.Errorf("cannot show the canaries of %s: %w", asked.Name, err)
		case job.Update.Canary > 0:
			waiting = append(waiting, job)
		case existed && old.Update.Canary == 0 && old.Template != job.Template && job.Type != api.BatchJob:
			d.say("warning: all tasks of %s get the new version, since it has no more than %s",
				job.Name, output.Count(asked.Update.Canary, "working task"))
		}
	}
	if len(waiting) == 0 {
		return nil
	}
	if !d.detach {
		jobview.WatchCanaries(ctx, d.env, c, waiting...)
	}
	names := cli.Texts(waiting, func(j api.Job) string { return j.Name })
	d.say("with canaries: %s. orch stats -p %s · orch rollback -p %[2]s", strings.Join(names, ", "), d.plan.Project)
	return nil
}
