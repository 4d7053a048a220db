package jobops

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// An applier creates or updates the jobs of files. It plans all jobs before it writes one.
type applier struct {
	Changer
	files []jobspec.FileJob
	plans []*applyPlan // in the order of files
}

// ApplyFiles creates each of the jobs that is missing, and updates those that differ from their files.
func (ch Changer) ApplyFiles(ctx context.Context, files []jobspec.FileJob) error {
	for _, file := range files {
		ch.report().WarnAll(file.Warnings)
	}

	a := &applier{Changer: ch, files: files}
	if ch.Preview.DryRun {
		return ch.Session.Connect(ctx, a.preview)
	}

	change := Change{
		Verb: verbApply, Write: a.write, Wait: a.wait, prepare: a.prepare,
		isUpToDate: func(name string) bool { return a.planOf(name).isUnchanged() },
	}
	err := ch.Apply(ctx, change, output.Texts(files, func(file jobspec.FileJob) string { return file.Job.Name }))
	if err != nil {
		a.reportPartialWrite()
	}
	return err
}

func (a *applier) planOf(name string) *applyPlan {
	return a.plans[slices.IndexFunc(a.plans, func(p *applyPlan) bool { return p.Job.Name == name })]
}

// prepare plans all jobs, and prints what changes. It fails if any job would be refused.
func (a *applier) prepare(ctx context.Context, c console.Client) error {
	var errs console.ErrorList
	for _, file := range a.files {
		p, err := a.plan(ctx, c, file)
		if err == nil {
			a.plans = append(a.plans, p)
			continue
		}

		errs = append(errs, fmt.Errorf("cannot apply %s: %w", file.Job.Name, err))
		if ctx.Err() != nil || exit.Code(err) == exit.Unreachable { // the other jobs would fail in the same way
			break
		}
	}
	if len(errs) > 0 {
		if len(a.files) > 1 {
			a.report().Notef("No job was changed")
		}
		return errs
	}

	for _, p := range a.plans {
		a.announce(p)
	}
	return nil
}

// announce prints what p changes, and its warnings.
func (a *applier) announce(p *applyPlan) {
	say, create, update := a.report().Notef, "Creating", "Updating"
	if a.Preview.DryRun {
		say, create, update = a.report().DryRunf, "would create", "would update"
	}

	switch {
	case p.isNew():
		say("%s %s", create, p.Job.Name)
	case p.isUnchanged():
		say("%s is up to date", p.Job.Name)
	default:
		say("%s %s:", update, p.Job.Name)
		for _, line := range p.changes {
			say("  %s", line)
		}
	}
	a.report().All(p.messages)
}

// preview does orch apply --dry-run. It returns exit code 5 if a task would find no node.
func (a *applier) preview(ctx context.Context, c console.Client) error {
	c = a.Preview.Client(c)
	if err := a.prepare(ctx, c); err != nil {
		return err
	}

	var slots []api.PlanSlot
	for _, p := range a.plans {
		if p.isNew() {
			jobview.Write{By: jobview.ByRun, Jobs: []api.Job{p.Job}, Report: a.report()}.Check(ctx, c, jobview.Accepted|jobview.Previewed)
		}
		preview.Warn(a.report(), p.planned.Warnings)
		if err := printPlan(a.Session.Env, a.Results, p.planned); err != nil {
			return err
		}
		slots = append(slots, p.planned.Plan.Slots...)
	}
	return jobview.CheckPlaced(a.report(), slots)
}

// write stores the named job, unless another client has created or changed it since it was planned.
func (a *applier) write(ctx context.Context, c console.Client, name string) (w api.Written, err error) {
	p := a.planOf(name)
	if p.isNew() {
		w, err = c.Submit(ctx, p.Job, api.WriteOptions{})
	} else {
		w, err = p.replace(ctx, p.client(c))
	}
	if code := api.CodeOf(err); code == api.Stale || code == api.JobExists {
		return w, api.Errorf(api.Stale, "another client changed the job concurrently").
			WithHint("review the change, then apply the file again; to list the job's versions, run: orch history %s", name)
	}
	if err != nil {
		return w, err
	}

	p.written = &w.Job
	p.ended.Report(ctx, a.report(), c)
	if w.Refused != "" {
		a.report().Warnf("%s", w.Refused)
	}
	preview.WarnOfPulledImage(a.report(), name, w)
	w.Unresolved = "" // only a new image is looked up, so the warning that the job keeps its image does not apply
	return w, nil
}

// replace writes the job of p in place of the version that was planned against.
func (p *applyPlan) replace(ctx context.Context, c console.Client) (api.Written, error) {
	options := p.options
	w, err := c.Put(ctx, p.Job, options)

	// A restart and a scheduled run also change the ETag, but leave nothing that the write could overwrite.
	stale, ok := errors.AsType[*api.Error](err)
	if ok && stale.Code == api.Stale && stale.Current != nil && len(p.Old.Differs(*stale.Current)) == 0 {
		options.IfMatch = stale.Current.ETag
		return c.Put(ctx, p.Job, options)
	}
	return w, err
}

// wait waits for the tasks of a job as orch run or orch update does. An unchanged job is waited for too, unless it has already settled,
// so that applying a file again does not turn a failure into a success.
func (a *applier) wait(ctx context.Context, j *progress.Job, before progress.Status) error {
	p := a.planOf(j.Name)
	job := before.Job
	if p.written != nil {
		job = *p.written
	}
	old := before.Templates()
	delete(old, job.Template)

	j.Stable = progress.DefaultStable
	j.ShowPlacement = p.written != nil
	j.Healthy = p.isNew() || p.isUnchanged() // an update checks the health of each new task itself
	switch {
	case p.isNew():
		return j.UntilReached(ctx, nil)
	case p.planned.Plan.Action == "replace": // the job is created again, so it runs even if it was stopped
		return j.UntilReached(ctx, old)
	case job.Update.Paused:
		j.Report().Notef("The update of %s is paused. To continue, remove update.paused from the file and apply it again", j.Name)
		return nil
	case p.isUnchanged() && hasSettled(job):
		return nil
	}
	return UntilReached(ctx, j, before, old)
}

func hasSettled(job api.Job) bool {
	if job.Status == nil {
		return false
	}
	return job.Status.State == api.JobComplete || job.Status.State == api.JobRunning && job.Type != api.BatchJob
}

// reportPartialWrite names the jobs that were written, if others were not.
func (a *applier) reportPartialWrite() {
	var written, failed []string
	for _, p := range a.plans {
		if p.written != nil {
			written = append(written, p.Job.Name)
		} else if !p.isUnchanged() {
			failed = append(failed, p.Job.Name)
		}
	}
	if len(written) > 0 && len(failed) > 0 {
		a.report().Warnf("only some jobs were written: %s. To retry %s, apply the file again",
			strings.Join(written, ", "), strings.Join(failed, ", "))
	}
}
