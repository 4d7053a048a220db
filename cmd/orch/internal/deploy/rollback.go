package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// A Rollback takes a project back to one of its releases. It is a deploy whose plan comes from the cluster, and not from files.
type Rollback struct {
	Project   string
	Release   int      // 0 is the last good one before the newest
	WithImage []string // the services with data whose images go back too
	Format    cli.FormatFlags
	Timeout   jobspec.Seconds

	Detach, DryRun, WithoutData bool
}

// WithImageFlag adds the flag --with-image to cmd, which applies together with the flag other.
func WithImageFlag(cmd *cobra.Command, to *[]string, other string) {
	cmd.Flags().StringSliceVar(to, "with-image", nil, "with "+other+": also take back the image of this `SERVICE`, although it has data")
}

// Run does the rollback, and waits until the tasks run.
func (r Rollback) Run(env *cli.Env, cmd *cobra.Command) error {
	d := r.command(env)
	return cli.WithClient(env, cmd, func(ctx context.Context, c cli.Client) error {
		defer d.sayWhatRuns(ctx, c)
		return d.withLock(ctx, cmd, c, func(ctx context.Context) error {
			if err := d.rollBack(ctx, cmd, c, time.Duration(d.timeout)); err != nil || d.dryRun {
				return err
			}
			return d.printJobs(ctx, c)
		})
	})
}

func (r Rollback) command(env *cli.Env) *command {
	return &command{
		env: env, purpose: toRollBack, plan: compose.Plan{Project: r.Project}, target: &api.ProjectRelease{Number: r.Release}, prune: true,
		withImage: r.WithImage, format: r.Format, timeout: r.Timeout, detach: r.Detach, dryRun: r.DryRun, withoutData: r.WithoutData,
	}
}

// rollBack checks that the project can go back to d.target, and takes it there. Patience is how long it waits for a migration that runs.
func (d *command) rollBack(ctx context.Context, cmd *cobra.Command, c cli.Client, patience time.Duration) error {
	if err := d.readJobs(ctx, c); err != nil {
		return err
	}
	if err := d.awaitEarlier(ctx, c, patience); err != nil {
		return err
	}
	if err := d.checkRollback(ctx, c); err != nil {
		return fmt.Errorf("cannot roll back %s, and nothing was changed: %w", d.plan.Project, err)
	}
	steps := []func(context.Context, cli.Client) error{d.checkWriters, d.checkPorts, d.checkAllWrites, d.checkPaths, d.checkData}
	for _, step := range steps {
		if err := step(ctx, c); err != nil {
			return err
		}
	}
	if d.dryRun {
		return d.printDryRun(ctx, cmd, c)
	}
	if err := d.stopFailing(ctx, c); err != nil {
		return err
	}
	if d.skipsRollback(ctx, c) {
		return nil
	}

	d.say("%s goes back to release %d", d.plan.Project, d.target.Number)
	defer jobview.WarnOfLostGuards(ctx, d.env, c, d.storedJobs()...)
	return d.applyAsRelease(ctx, cmd, c)
}

// skipsRollback reports whether the target still runs after a failed deploy, so that there is nothing to roll back. If so, it tells the
// user, who may have meant the release before.
func (d *command) skipsRollback(ctx context.Context, c cli.Client) bool {
	needsWrite := func(job api.Job) bool {
		now := d.jobs[job.Name]
		isWell := now.Status != nil && now.Status.State == api.JobRunning || now.Schedule != ""
		return !isWell || len(job.Differs(now)) > 0
	}
	if d.atomic || len(d.orphans()) > 0 || slices.ContainsFunc(d.plan.Jobs(), needsWrite) {
		return false
	}

	all, err := Releases(ctx, c, d.plan.Project, api.ReleaseQuery{})
	if err != nil || len(all) == 0 {
		return false
	}
	good := stillRunning(all, d.storedJobs())
	if good == nil || good.Number != d.target.Number {
		return false
	}

	d.say("%s already runs release %d, so there is nothing to roll back", d.plan.Project, good.Number)
	at := slices.IndexFunc(all, func(r api.ProjectRelease) bool { return r.Number == good.Number })
	if earlier := wayBack(all[at:]); earlier != 0 {
		d.say("To return to the release before it: orch rollback -p %s %d", d.plan.Project, earlier)
	}
	return true
}

// checkRollback reads d.target, makes d.plan of it, and fails if the cluster lacks something that it needs.
func (d *command) checkRollback(ctx context.Context, c cli.Client) error {
	project := d.plan.Project
	all, err := Releases(ctx, c, project, api.ReleaseQuery{})
	if err != nil {
		return err
	}
	number := cmp.Or(d.target.Number, wayBack(all))
	if number == 0 {
		return api.Errorf(api.JobNotFound, "it has no earlier good release").
			WithHint("orch history -p %s lists its releases, and orch rollback JOB takes one job back", project)
	}
	found, err := Releases(ctx, c, project, api.ReleaseQuery{Number: number, Check: true})
	switch {
	case err != nil:
		return err
	case len(found) == 0:
		return api.Errorf(api.JobNotFound, "it has no release %d", number).
			WithHint("orch history -p %s lists the last %d", project, api.ProjectReleasesKept)
	case !found[0].State.Good():
		return api.Errorf(api.Invalid, "release %d has never run as a whole: its state is %s", number, found[0].State).
			WithHint("orch history -p %s lists the others, and orch deploy tries its files again", project)
	}
	d.target = &found[0]

	if err := d.checkFailedValues(ctx, c); err != nil {
		return err
	}
	facts, err := d.readRollbackFacts(ctx, c, all)
	if err != nil {
		return err
	}
	if err := d.planRollback(facts); err != nil {
		return err
	}
	return d.checkContents(ctx, c)
}

// checkFailedValues finds the jobs that have gone back by themselves from the current value of a secret, which the rollback would give them
// again. It notes those in d.keptValues that are as d.target has them, and fails for any other.
func (d *command) checkFailedValues(ctx context.Context, c cli.Client) error {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	for _, s := range d.target.Services {
		now := d.jobs[s.Service.Job]
		if now.RolledBack == nil || s.Spec == nil {
			continue
		}
		shared := now
		shared.Secrets = slices.DeleteFunc(slices.Clone(now.Secrets), func(f api.SecretFile) bool {
			return !slices.ContainsFunc(s.Spec.Secrets, func(o api.SecretFile) bool { return o.Secret == f.Secret })
		})
		notes, err := jobspec.CheckValues(ctx, c, shared)
		switch {
		case err != nil:
			return err
		case len(notes) == 0:
		case len(now.Differs(*s.Spec)) == 0 && !isStopped(now):
			d.keptValues = append(d.keptValues, now.Name)
			d.say("%s has gone back by itself, and stays as it is; %s", s.Service.Name, notes[0])
		default:
			return api.Errorf(api.Stale, "%s would get a file or secret again with which it has failed", s.Service.Name).
				WithHint("%s, and so does orch deploy for a file of the project", notes[0])
		}
	}
	return nil
}

// checkContents fails if an image, a directory or a file of the planned jobs is gone.
func (d *command) checkContents(ctx context.Context, c cli.Client) error {
	for _, s := range d.plan.Services {
		for _, image := range s.Job.Images() {
			if slices.Contains(d.target.Missing, image) {
				return d.lacks(fmt.Sprintf("the image %s of %s", image, s.Name))
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	notes, err := jobspec.CheckValues(ctx, c, d.plan.Jobs()...)
	for _, note := range notes {
		d.say("%s", note)
	}
	return err
}

// lacks returns the error for something of d.target that is gone.
func (d *command) lacks(what string) error {
	return api.Errorf(api.ImageNotFound, "release %d needs %s, which no live node has and no registry gives", d.target.Number, what).
		WithHint("run orch deploy with the files of that release, or choose another from orch history -p %s", d.plan.Project)
}

// checkAllWrites fails if the cluster would refuse one of the jobs. Unlike a deploy, a rollback prepares nothing that could change that.
func (d *command) checkAllWrites(ctx context.Context, c cli.Client) error {
	for _, job := range d.plan.Jobs() {
		asking, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
		_, err := d.ports.plan(asking, c, job, d.options(job))
		cancel()
		if err != nil {
			return fmt.Errorf("cannot roll back %s, and nothing was changed: %w", job.Name, err)
		}
	}
	return nil
}

// stopFailing stops the migrations that have failed and would be tried again, since one could succeed under the earlier release.
func (d *command) stopFailing(ctx context.Context, c cli.Client) error {
	for _, name := range d.migrations {
		s, err := progress.StatusOf(ctx, c, name)
		triesAgain := slices.ContainsFunc(s.Tasks, func(t api.Task) bool { return t.MayRun() && t.Restarts > 0 })
		if err == nil && (s.ShouldRetry() || triesAgain) && !ended(s.Job) {
			err = d.stop(ctx, c, name, "since it has failed")
		}
		if err != nil && api.CodeOf(err) != api.JobNotFound {
			return err
		}
	}
	return nil
}

// stopAdded stops the jobs that releases after d.target have added. They are kept, since their containers may have data.
func (d *command) stopAdded(ctx context.Context, c cli.Client, names []string) error {
	for _, name := range names {
		why := fmt.Sprintf("since release %d does not have it: orch rm %s removes it", d.target.Number, name)
		if err := d.stop(ctx, c, name, why); err != nil {
			return err
		}
	}
	return nil
}

// stop stops a job, says why, and waits until its tasks have ended.
func (d *command) stop(ctx context.Context, c cli.Client, name, why string) error {
	asking, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	before, err := progress.StatusOf(asking, c, name)
	if err == nil {
		_, err = c.Stop(asking, name, api.WriteOptions{})
	}
	if err != nil {
		return fmt.Errorf("cannot stop %s: %w", name, err)
	}
	d.say("%s is stopped, %s", name, why)
	j := &progress.Job{Waiter: cli.NewWaiter(d.env, c, time.Duration(d.timeout)), Name: name, Short: true}
	return j.UntilGone(ctx, before)
}

// withImageCommand returns the command that repeats this rollback, and also takes back the images of these services.
func (d *command) withImageCommand(services []string) string {
	names := strings.Join(slices.Concat(d.withImage, services), ",")
	return fmt.Sprintf("orch rollback -p %s %d --with-image %s", d.plan.Project, d.target.Number, names)
}
