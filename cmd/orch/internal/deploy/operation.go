package deploy

import (
	"context"
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A purpose is what an operation does to a project.
type purpose int

const (
	toDeploy purpose = iota
	toRollBack
	toPromote
	toPull
)

// String returns the verb that errors have for p.
func (p purpose) String() string {
	return [...]string{toDeploy: "deploy", toRollBack: "roll back", toPromote: "promote", toPull: "pull the images of"}[p]
}

// An operation is one call of a [Deployer]. It owns the parts, and calls them in order.
type operation struct {
	deployer Deployer
	opts     *Options
	report   output.Reporter
	plan     *plan

	files    *projectFiles
	planner  *planner
	preparer *preparer
	applier  *applier
	releases *releaseLog
}

// newOperation connects the parts of an operation. One that reads no files needs only the project's name in source.
func (d Deployer) newOperation(why purpose, source compose.Source, options Options) *operation {
	env, observer, opts := d.Session.Env, d.Observer, &options
	report := notices(observer.Observe)
	docker := engine{env: env}
	notes := noteStore{env: env, report: report}
	where := &site{}

	p := &plan{purpose: why, opts: opts, site: where, notes: notes, named: source.Services, isOneOff: source.OneOff}
	p.Project = source.Project

	op := &operation{deployer: d, opts: opts, report: report, plan: p}
	op.releases = &releaseLog{plan: p, opts: opts, env: env, observer: observer, report: report}
	op.files = &projectFiles{plan: p, opts: opts, site: where, engine: docker, notes: notes, report: report, source: source}
	op.planner = &planner{
		plan: p, opts: opts, site: where, observer: observer, report: report, files: op.files, releases: op.releases,
		placer: &placer{plan: p, opts: opts, site: where, env: env, engine: docker, report: report},
		data:   &dataChecker{plan: p, opts: opts, site: where, notes: notes, report: report},
	}
	op.preparer = &preparer{
		plan: p, opts: opts, site: where, notes: notes, report: report,
		builder:  &builder{plan: p, opts: opts, site: where, engine: docker, notes: notes, report: report},
		uploader: &uploader{site: where, engine: docker, observer: observer, report: report},
		values:   &valueSender{plan: p, opts: opts, observer: observer, report: report},
	}
	op.applier = &applier{plan: p, opts: opts, notes: notes, observer: observer, report: report}
	return op
}

// A stage is a piece of an operation that needs the cluster.
type stage func(context.Context, console.Client) error

// inOrder runs stages until one fails.
func inOrder(ctx context.Context, c console.Client, stages ...stage) error {
	for _, run := range stages {
		if err := run(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// locked runs stages while it holds the lock of the project. However they end, it then reports which release runs.
func (op *operation) locked(ctx context.Context, c console.Client, stages ...stage) error {
	defer op.releases.summarize(ctx, c)
	return op.releases.withLock(ctx, c, func(ctx context.Context) error { return inOrder(ctx, c, stages...) })
}

// showJobs gives the observer the jobs of the project. A dry run has shown its preview instead.
func (op *operation) showJobs(ctx context.Context, c console.Client) error {
	if op.opts.DryRun {
		return nil
	}

	isService := func(job api.Job) bool { return job.Labels[api.LabelProject] == op.plan.Project && !IsOneOff(job) }
	jobs, err := console.ReadList(ctx, c, "/v1/jobs", isService)
	if err != nil {
		return fmt.Errorf("cannot show %s: %w", op.plan.Project, err)
	}
	return op.deployer.Observer.ShowJobs(jobs)
}

// checkedAs maps each purpose that writes jobs to its name in the checklist.
var checkedAs = map[purpose]jobview.Command{
	toDeploy:   jobview.ByDeploy,
	toRollBack: jobview.ByProjectRollback,
	toPromote:  jobview.ByProjectPromote,
}

// check runs a stage of the checklist for the jobs of the plan.
func (op *operation) check(ctx context.Context, c console.Client, at jobview.Stage) {
	write := jobview.Write{
		By: checkedAs[op.plan.purpose], Jobs: op.plan.Jobs(), Before: op.plan.storedJobs(), Detached: op.opts.Detach, Report: op.report,
	}
	write.Check(ctx, c, at)
}

// checkResult runs the checklist after the plan was applied with the result err.
func (op *operation) checkResult(ctx context.Context, c console.Client, err error) {
	if op.opts.Prune { // otherwise no service has ended
		op.check(ctx, c, jobview.Ended)
	}

	if err != nil {
		op.check(ctx, c, jobview.Failed)
	} else {
		op.check(ctx, c, jobview.Succeeded)
	}
}
