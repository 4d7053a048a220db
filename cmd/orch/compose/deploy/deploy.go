package deploy

import (
	"context"

	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
)

// A Deployer changes the projects of one cluster.
type Deployer struct {
	Session  console.Session
	Observer Observer
}

// A Request holds the parameters of a deploy.
type Request struct {
	Source  compose.Source // see [SourceIn]
	Options Options

	// PolicyOrService is an ambiguous entry of Source.Services, such as "never" in "--pull never", or empty. It names a service if the
	// Compose files define one with that name, and otherwise sets Options.Pull.
	PolicyOrService string
	// UsageHint replaces the usual hint if the files cannot be read, or lack a named service.
	UsageHint string
}

// Deploy runs the services of a project as its files describe them. It connects to the cluster only if the files have no errors.
func (d Deployer) Deploy(ctx context.Context, r Request) error {
	op := d.newOperation(toDeploy, r.Source, r.Options)
	if err := op.files.readToDeploy(ctx, r.PolicyOrService, r.UsageHint); err != nil {
		return err
	}
	op.plan.captureReleaseInfo(op.files.project)

	return d.Session.Connect(ctx, func(ctx context.Context, c console.Client) error {
		return op.locked(ctx, c, op.deploy, op.showJobs)
	})
}

// deploy checks the plan against the cluster, uploads what the jobs need, and rolls them out as a new release. A dry run shows a preview
// after the checks instead.
func (op *operation) deploy(ctx context.Context, c console.Client) error {
	if err := op.planner.check(ctx, c); err != nil {
		return err
	}
	op.planner.warn(ctx, c)
	op.runSharedChecks(ctx, c, jobview.Accepted)
	if op.opts.DryRun {
		return op.dryRun(ctx, c)
	}

	if err := op.preparer.prepareDeploy(ctx, c); err != nil {
		return err
	}
	op.plan.extractSteps()

	err := op.applyAsRelease(ctx, c)
	op.checkResult(ctx, c, err)
	if err != nil {
		op.preparer.values.warnOfNewPasswords()
		return err
	}
	op.planner.data.endedCopies.Report(ctx, op.report, c)
	return op.applier.showCanaries(ctx, c)
}

// dryRun shows what the checked plan would change.
func (op *operation) dryRun(ctx context.Context, c console.Client) error {
	op.runSharedChecks(ctx, c, jobview.Previewed)

	// In a dry run, send stores nothing. It still fills in the file versions, which are needed to detect changed jobs.
	if err := op.preparer.values.send(ctx, c); err != nil {
		return err
	}
	op.plan.extractSteps()
	return op.planner.preview(ctx, c)
}

// applyAsRelease applies the plan as the next release of the project. If an atomic deploy fails, it rolls back.
func (op *operation) applyAsRelease(ctx context.Context, c console.Client) error {
	if !op.releases.isRecording() {
		return op.applier.apply(ctx, c)
	}
	if beginErr := op.releases.begin(ctx); beginErr != nil {
		// Some failures to record the release are only a warning.
		if err := op.releases.tolerateStoreError(beginErr); err != nil {
			return err
		}
	}

	op.plan.mayUndo = op.plan.rollsBackOnFailure() && op.releases.mayHaveGoodRelease(ctx, c)
	before := op.plan.storedJobs()
	applyErr := op.applier.apply(ctx, c)
	if op.releases.discardIfRefused(ctx, c, applyErr, before) {
		return applyErr
	}

	outcome := op.releases.outcome(ctx, applyErr)
	op.releases.end(ctx, outcome)
	if applyErr == nil {
		return nil
	}

	if op.plan.rollsBackOnFailure() && ctx.Err() == nil {
		undoErr := op.undo(ctx, c)
		return append(console.ErrorsIn(applyErr), console.ErrorsIn(undoErr)...)
	}
	return applyErr
}
