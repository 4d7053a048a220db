package jobops

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// RollBack returns a job to an earlier version: a number, an ETag, or "" for the last good one before the current.
func (ch Changer) RollBack(ctx context.Context, name, version string) error {
	var template string // of the version that is written
	write := func(ctx context.Context, c console.Client, name string) (api.Written, error) {
		w, err := ch.writeEarlier(ctx, c, name, version)
		template = w.Job.Template
		return w, err
	}

	wait := func(ctx context.Context, j *progress.Job, before progress.Status) error {
		old := before.Templates()
		delete(old, template)
		return UntilReached(ctx, j, before, old)
	}

	// The user has named a version, and gets its labels and values.
	accept := []api.WarningCode{api.WarnProjectChanged, api.WarnOtherOrigin, api.WarnHiddenValue}
	return ch.Apply(ctx, Change{Verb: verbRollBack, Write: write, Wait: wait, Accept: accept}, []string{name})
}

// RollBackProject is [deploy.Deployer.RollBack] with the settings of ch.
func (ch Changer) RollBackProject(ctx context.Context, project string, release int, withImage []string) error {
	return ch.deployer().RollBack(ctx, project, release, deploy.Options{
		DryRun: ch.Preview.DryRun, WithoutData: ch.Preview.WithoutData, WithImage: withImage, Detach: ch.Detach, Timeout: ch.Timeout,
	})
}

// NotARelease returns the error for text, which was given as the number of a release of project.
func NotARelease(project, text string) error {
	return &exit.UsageError{Text: fmt.Sprintf("invalid release number %.80q", text),
		Hint: "to list releases, run: orch history -p " + project + "; to roll back a single job, omit -p"}
}

// writeEarlier writes the specification of an earlier generation as the job's new version. The argument which is a generation number, an
// ETag, or "" for the last good generation before the current one. It ends no copies of volumes, and no guards.
func (ch Changer) writeEarlier(ctx context.Context, c console.Client, name, which string) (api.Written, error) {
	now, err := c.Job(ctx, name)
	if err != nil {
		return api.Written{}, err
	}

	old, err := earlierVersion(ctx, c, name, which)
	if err != nil {
		return api.Written{}, err
	}

	if err := checkReturn(ctx, ch.Session.Env, c, now, old); err != nil {
		return api.Written{}, err
	}

	job := old.Spec()
	if now.Update.Canary > 0 { // it may have been scaled while its canaries waited
		job = job.WithScaleOf(now)
	}

	kept := jobspec.KeepCopies(&job, now)
	restored, err := restoreGuards(ctx, c, &job, now, old.Generation)
	if err != nil {
		return api.Written{}, err
	}

	if jobspec.KeepGuards(&job, now) || restored {
		ch.report().Notef(jobspec.KeptGuards, name)
	}
	if ch.Preview.DryRun {
		changes := cmp.Or(strings.Join(job.Differs(now), ", "), "nothing")
		ch.report().DryRunf("%s would roll back to version %d, which changes %s", name, old.Generation, changes)
	}

	options := api.WriteOptions{IfMatch: now.ETag, KeepDigest: true, Key: ch.rollbackKey}
	w, err := ch.Store(ctx, c, preview.Write{Job: job, Old: now}, options)

	// A retry chooses another version than its first attempt did, namely the one that the first attempt replaced.
	if api.CodeOf(err) == api.KeyReused {
		ch.report().Notef("%s was already rolled back by an earlier request with this idempotency key", name)
		return c.Put(ctx, now, api.WriteOptions{IfMatch: now.ETag, KeepDigest: true}) // changes nothing, and counts the disks
	}
	if err == nil && kept {
		noteKeptCopies(ch.report(), now, old.Copies)
	}
	return w, err
}

// restoreGuards calls [jobspec.RestoreGuards] with the versions after the given one that the node remembers.
func restoreGuards(ctx context.Context, c console.Client, job *api.Job, now api.Job, version uint64) (bool, error) {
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
func earlierVersion(ctx context.Context, c console.Client, name, which string) (api.Job, error) {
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

	return api.Job{}, api.Errorf(api.JobNotFound, "no earlier working version of the job was found on this node").
		WithHint("other nodes may have more history; to list the known versions, run: orch history %s", name)
}

// checkReturn says what a rollback of the job now to its version old does not bring back. It fails if a file of old is gone, or if the
// rollback would only give the job the secrets with which it has just failed.
func checkReturn(ctx context.Context, env *console.Env, c console.Client, now, old api.Job) error {
	notes, err := jobspec.CheckValues(ctx, c, old)
	if err != nil {
		return err
	}

	if now.RolledBack != nil && now.Template == old.Template {
		if len(notes) > 0 {
			return api.Errorf(api.Stale, "the job was already rolled back to version %d automatically", old.Generation).WithHint("%s", notes[0])
		}
		env.Report().Notef("%s was already rolled back to version %d automatically. To list versions: orch history %[1]s",
			now.Name, old.Generation)
	}

	for _, note := range notes {
		env.Report().Notef("%s", note)
	}
	if warning := jobspec.UnpinnedWarning(old, now); warning != "" {
		env.Report().Warnf("%s", warning)
	}
	return nil
}
