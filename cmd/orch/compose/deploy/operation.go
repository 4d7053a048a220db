package deploy

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// A purpose is what an operation does to a project.
type purpose int

const (
	toDeploy purpose = iota
	toRollBack
	toPromote
	toPull
	toRestart
)

// String returns the verb that describes the operation in error messages.
func (p purpose) String() string {
	return [...]string{
		toDeploy: "deploy", toRollBack: "roll back", toPromote: "promote", toPull: "pull the images of", toRestart: "restart",
	}[p]
}

// An operation holds the state of one call to a [Deployer]. It owns the planner, preparer and applier, and runs them in order.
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

// newOperation creates an operation and wires up its components. If the operation reads no Compose files, the source needs only the project
// name.
func (d Deployer) newOperation(goal purpose, source compose.Source, options Options) *operation {
	env := d.Session.Env
	opts := &options
	report := withoutRepeatedWarnings(notices(d.Observer.Observe))

	p := &plan{
		Project:           source.Project,
		purpose:           goal,
		opts:              opts,
		site:              &site{},
		notes:             noteStore{env: env, report: report},
		requestedServices: source.Services,
		isOneOff:          source.OneOff,
	}

	op := &operation{deployer: d, opts: opts, report: report, plan: p}
	op.releases = &releaseLog{plan: p, opts: opts, env: env, observer: d.Observer, report: report}
	op.files = &projectFiles{
		plan:   p,
		opts:   opts,
		site:   p.site,
		engine: engine{env: env},
		notes:  p.notes,
		report: report,
		source: source,
	}
	op.planner = newPlanner(op)
	op.preparer = newPreparer(op)
	op.applier = &applier{plan: p, opts: opts, notes: p.notes, observer: d.Observer, report: report}
	return op
}

// newPlanner creates the operation's planner. The caller must set op.files and op.releases first.
func newPlanner(op *operation) *planner {
	p := op.plan
	env := op.deployer.Session.Env
	return &planner{
		plan:     p,
		opts:     op.opts,
		site:     p.site,
		observer: op.deployer.Observer,
		report:   op.report,
		files:    op.files,
		releases: op.releases,
		placer:   &placer{plan: p, opts: op.opts, site: p.site, env: env, report: op.report},
		data:     &dataChecker{plan: p, opts: op.opts, site: p.site, notes: p.notes, report: op.report},
	}
}

// newPreparer creates the preparer of an operation.
func newPreparer(op *operation) *preparer {
	p := op.plan
	observer := op.deployer.Observer
	docker := engine{env: op.deployer.Session.Env}
	return &preparer{
		plan:     p,
		opts:     op.opts,
		site:     p.site,
		notes:    p.notes,
		report:   op.report,
		builder:  &builder{plan: p, opts: op.opts, site: p.site, engine: docker, notes: p.notes, report: op.report},
		uploader: &uploader{site: p.site, engine: docker, observer: observer, report: op.report},
		values:   &valueSender{plan: p, opts: op.opts, observer: observer, report: op.report},
	}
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

// locked runs the stages in order while holding the project's lock. Afterwards it reports which release is running, even if a stage failed.
func (op *operation) locked(ctx context.Context, c console.Client, stages ...stage) error {
	defer op.releases.summarize(ctx, c)
	return op.releases.withLock(ctx, c, func(ctx context.Context) error { return inOrder(ctx, op.client(c), stages...) })
}

// client returns c with the overrides for the operation's writes.
func (op *operation) client(c console.Client) console.Client {
	// A deploy chooses the origin for the whole project, and stops a service for its steps only after their dry runs.
	c = preview.Accepting(c, api.WarnOtherOrigin, api.WarnStepBlocked)
	if op.plan.purpose == toRollBack { // the values are those of the release
		c = preview.Accepting(c, api.WarnHiddenValue)
	}
	return preview.Flags{WithoutData: op.opts.WithoutData}.Client(c)
}

// unprinted has the node's warnings that do not apply to the write of a service.
var unprinted = []api.WarningCode{
	// The deploy holds the lock, and decides when steps, migrations and canaries run.
	api.WarnProjectLocked, api.WarnStepBlocked, api.WarnWorkRepeated, api.WarnNoCanary,
	// The planner reports these for the whole project, of which the node sees only the part that is written so far.
	api.WarnLoginMissing, api.WarnSecretMissing,
}

// withoutRepeatedWarnings returns a reporter that drops a warning that it has had before, since several services can cause the same one.
func withoutRepeatedWarnings(report output.Reporter) output.Reporter {
	var seen sync.Map // services roll out concurrently
	return func(m output.Message) {
		if _, isRepeat := seen.LoadOrStore(m, true); !isRepeat || m.Level != output.Warning {
			report(m)
		}
	}
}

// warnOfService prints the node's warnings about the write of a service, or its dry run.
func warnOfService(report output.Reporter, all []api.Warning) {
	preview.Warn(report, filter(all, func(warning api.Warning) bool { return !slices.Contains(unprinted, warning.Code) }))
}

// showJobs sends the project's jobs, except one-off commands, to the observer. It does nothing in a dry run, which shows a preview instead.
func (op *operation) showJobs(ctx context.Context, c console.Client) error {
	if op.opts.DryRun {
		return nil
	}

	isService := func(job api.Job) bool { return job.Labels[api.LabelProject] == op.plan.Project && !IsOneOff(job) }
	jobs, err := console.ReadList(ctx, c, "/v1/jobs", isService)
	if err != nil {
		return fmt.Errorf("cannot list the jobs of project %s: %w", op.plan.Project, err)
	}
	return op.deployer.Observer.ShowJobs(jobs)
}

// checkedAs maps each kind of operation that writes jobs to the corresponding command in the checklist of package jobview.
var checkedAs = map[purpose]jobview.Command{
	toDeploy:   jobview.ByDeploy,
	toRestart:  jobview.ByDeploy,
	toRollBack: jobview.ByProjectRollback,
	toPromote:  jobview.ByProjectPromote,
}

// runSharedChecks runs one stage of the checklist that is shared by commands that write jobs (see [jobview.Write]) on the jobs of the plan.
func (op *operation) runSharedChecks(ctx context.Context, c console.Client, checkStage jobview.Stage) {
	write := jobview.Write{
		By:       checkedAs[op.plan.purpose],
		Jobs:     op.plan.Jobs(),
		Before:   op.plan.storedJobs(),
		Detached: op.opts.Detach,
		Report:   op.report,
	}
	write.Check(ctx, c, checkStage)
}

// checkResult runs the final stages of the jobview checklist, given the error from applying the plan.
func (op *operation) checkResult(ctx context.Context, c console.Client, err error) {
	if err != nil {
		op.runSharedChecks(ctx, c, jobview.Failed)
	} else {
		op.runSharedChecks(ctx, c, jobview.Succeeded)
	}
}
