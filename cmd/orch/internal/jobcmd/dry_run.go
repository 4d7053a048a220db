package jobcmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// store says what w does to data, and puts its job unless that is refused. With --dry-run it returns the job with its plan instead.
func (ch *jobChange) store(ctx context.Context, c cli.Client, w preview.Write, o api.WriteOptions) (api.Written, error) {
	if err := preview.Check(ctx, ch.env, c, ch.preview, w); err != nil {
		return api.Written{}, err
	}
	if ch.preview.DryRun {
		planned, err := c.Plan(ctx, w.Job, false, o)
		return api.Written{Job: planned}, err
	}
	return c.Put(ctx, w.Job, o)
}

// dryRun prints the plans for the named jobs. It is for commands whose write ends in [jobChange.store].
func (ch *jobChange) dryRun(cmd *cobra.Command, names []string) error {
	return cli.WithTimeout(ch.env, cmd, func(ctx context.Context, c cli.Client) error {
		var slots []api.PlanSlot
		for _, name := range names {
			w, err := ch.write(ctx, c, name)
			if err != nil {
				return fmt.Errorf("cannot %s %s: %w", ch.verb, name, err)
			}
			if err := printPlan(ch.env, cmd, ch.FormatFlags, w.Job); err != nil {
				return err
			}
			slots = append(slots, w.Job.Plan.Slots...)
		}
		return jobview.CheckPlaced(ch.env, slots)
	})
}

// printPlan prints where the tasks of a planned job would run.
func printPlan(env *cli.Env, cmd *cobra.Command, format cli.FormatFlags, planned api.Job) error {
	if !cmd.Flags().Changed("output") && format.Template == "" {
		format.Format = "table"
	}
	l, err := output.All(planned.Plan.Slots)
	if err != nil {
		return err
	}
	l.Body, err = output.Encode(planned)
	if err != nil {
		return err
	}
	if err := jobview.PlanPrinter().Print(env.Stdout, format.Options, l); err != nil {
		return err
	}
	if planned.Schedule != "" {
		jobview.PrintNextRun(env, planned)
	}
	fmt.Fprintf(env.Stderr, "dry run: %s %s; nothing is stored\n", planned.Plan.Action, planned.Name)
	return nil
}

// noteKeptCopies says that job keeps its number of copies, although what replaces it has only so many.
func noteKeptCopies(env *cli.Env, job api.Job, fewer int) {
	fmt.Fprintf(env.Stderr, "%s keeps --copies %d. orch update %[1]s --copies %[3]d deletes copies with their history\n",
		job.Name, job.Copies, fewer)
}

// checkData says what orch run would do to data with job, and may refuse that. If job replaces another one and names no copies, it
// gets those of that job.
func (r *runCommand) checkData(ctx context.Context, cmd *cobra.Command, c cli.Client, job *api.Job) (err error) {
	w := preview.Write{NamesCopies: cmd.Flags().Changed("copies") || job.Copies > 0}
	if r.ifMatch != "" {
		limited, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
		defer cancel()
		w.Old, err = c.Job(limited, job.Name)
		if err != nil && api.CodeOf(err) != api.JobNotFound {
			return err
		}
		if !(api.WriteOptions{IfMatch: r.ifMatch}).Meets(w.Old.ETag) { // the node refuses the write, and says why
			return nil
		}
	}
	if !w.NamesCopies && jobspec.KeepCopies(job, w.Old) {
		noteKeptCopies(r.env, w.Old, 0)
	}
	w.Job = *job
	return preview.Check(ctx, r.env, c, preview.Flags{DryRun: r.dryRun, WithoutData: r.withoutData}, w)
}
