package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// NewRollbackCommand returns the command orch rollback.
func NewRollbackCommand(env *cli.Env) *cobra.Command {
	which, template := "", ""
	ch := &jobChange{env: env, verb: "roll back"}
	ch.write = func(ctx context.Context, c cli.Client, name string) (api.Written, error) {
		w, err := rollBack(ctx, ch, c, name, which)
		template = w.Job.Template
		return w, err
	}
	ch.wait = func(ctx context.Context, j *progress.Job, before progress.Status) error {
		old := before.Templates()
		delete(old, template)
		return untilReached(ctx, j, before, old)
	}
	cmd := ch.register(&cobra.Command{
		Use:   "rollback JOB [VERSION]",
		Short: "Take a job back to an earlier version, or a project to an earlier release",
		Long: `Give a job the specification of an earlier version: the last good one before the current, or
that with the given number or ETag. orch history lists them. This is an update like any
other, so orch rollback once more undoes it. Tasks that still run that version stay.

The files that orch deploy sent with that version come back too. A secret that was set
with orch secret create since then keeps its value, and domains keep their guards.

With -p, all jobs of a project go back to its last good release before the newest, or to
the release whose number is the argument. That changes code, never data: writable mounts
stay, nothing that ran once runs again, and a service with data gets another image only
with --with-image. Services that were added since are stopped.`,
		Example: `  orch rollback web
  orch rollback web 3
  orch rollback -p shop
  orch rollback -p shop 12 --with-image db`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 2 {
				return exit.Usagef("%q: give one job and one version", args[2])
			}
			if len(args) == 2 {
				which = args[1]
			}
			name := args[:min(1, len(args))]
			if err := cli.JobNames(cmd, name); err != nil {
				return err
			}
			return ch.run(cmd, name)
		},
	})
	ch.preview.Register(cmd)
	return withProjectRollback(ch, cmd)
}

// rollBack writes the specification of an earlier generation as the job's new version. The argument which is a generation number, an
// ETag, or "" for the last good generation before the current one. It ends no copies of volumes, and no guards.
func rollBack(ctx context.Context, ch *jobChange, c cli.Client, name, which string) (api.Written, error) {
	now, err := c.Job(ctx, name)
	if err != nil {
		return api.Written{}, err
	}
	old, err := earlierVersion(ctx, c, name, which)
	if err != nil {
		return api.Written{}, err
	}
	if err := checkReturn(ctx, ch.env, c, now, old); err != nil {
		return api.Written{}, err
	}
	job := old.Spec()
	if now.Update.Canary > 0 { // it may have been scaled while its canaries waited
		job.Replicas = now.Replicas
	}
	kept := jobspec.KeepCopies(&job, now)
	restored, err := restoreGuards(ctx, c, &job, now, old.Generation)
	if err != nil {
		return api.Written{}, err
	}
	if jobspec.KeepGuards(&job, now) || restored {
		fmt.Fprintf(ch.env.Stderr, jobspec.KeptGuards+"\n", name)
	}
	if ch.preview.DryRun {
		changes := cmp.Or(strings.Join(job.Differs(now), ", "), "nothing")
		fmt.Fprintf(ch.env.Stderr, "dry run: %s goes back to version %d, which changes %s\n", name, old.Generation, changes)
	}
	w, err := ch.store(ctx, c, preview.Write{Job: job, Old: now}, api.WriteOptions{IfMatch: now.ETag, KeepDigest: true})
	if err == nil && kept {
		noteKeptCopies(ch.env, now, old.Copies)
	}
	return w, err
}

// restoreGuards calls [jobspec.RestoreGuards] with the versions after the given one that the node remembers.
func restoreGuards(ctx context.Context, c cli.Client, job *api.Job, now api.Job, version uint64) (bool, error) {
	if len(job.Domains) == 0 {
		return false, nil
	}
	history, err := c.History(ctx, job.Name)
	if err != nil {
		return false, err
	}

	later := []api.Job{now}
	for _, g := range history {
		if g.Generation <= version {
			continue
		}
		spec, err := c.Generation(ctx, job.Name, g.ETag)
		if err != nil && api.CodeOf(err) != api.JobNotFound {
			return false, err
		}
		later = append(later, spec)
	}
	return jobspec.RestoreGuards(job, later), nil
}

// earlierVersion returns the version which of the named job or, for "", the last good one before the current.
func earlierVersion(ctx context.Context, c cli.Client, name, which string) (api.Job, error) {
	if which != "" {
		return c.Generation(ctx, name, which)
	}
	all, err := c.History(ctx, name)
	if err != nil {
		return api.Job{}, err
	}
	for _, g := range all {
		if g.State == "replaced" && !g.Unproven {
			return c.Generation(ctx, name, strconv.FormatUint(g.Generation, 10))
		}
	}
	return api.Job{}, api.Errorf(api.JobNotFound, "the node that answers knows no earlier version of it that has worked").
		WithHint("orch history %s lists those it knows; other nodes may know more", name)
}

// checkReturn says what a rollback of the job now to its version old does not bring back. It fails if a file of old is gone, or if the
// rollback would only give the job the secrets with which it has just failed.
func checkReturn(ctx context.Context, env *cli.Env, c cli.Client, now, old api.Job) error {
	notes, err := jobspec.CheckValues(ctx, c, old)
	if err != nil {
		return err
	}
	if now.RolledBack != nil && now.Template == old.Template {
		if len(notes) > 0 {
			return api.Errorf(api.Stale, "it has gone back to version %d by itself", old.Generation).WithHint("%s", notes[0])
		}
		fmt.Fprintf(env.Stderr, "%s has gone back to version %d by itself. orch history %[1]s lists the others\n", now.Name, old.Generation)
	}
	for _, note := range notes {
		fmt.Fprintln(env.Stderr, note)
	}
	if warning := jobspec.UnpinnedWarning(old, now); warning != "" {
		fmt.Fprintln(env.Stderr, warning)
	}
	return nil
}
