package deploy

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
)

// RollBack restores the project's release with the given number. The number 0 selects the last successful release before the newest.
func (d Deployer) RollBack(ctx context.Context, project string, release int, options Options) error {
	op := d.newRollback(project, release, options)
	rollBack := func(ctx context.Context, c console.Client) error { return op.rollBack(ctx, c, options.Timeout.Limit) }
	return d.Session.Connect(ctx, func(ctx context.Context, c console.Client) error {
		return op.locked(ctx, c, rollBack, op.showJobs)
	})
}

// newRollback creates the operation that restores the given release of a project.
func (d Deployer) newRollback(project string, release int, options Options) *operation {
	// Services added by later releases must give up their ports and data. A rollback only stops them; see [applier.cleanUpOrphans].
	options.Prune = true
	op := d.newOperation(toRollBack, compose.Source{Project: project}, options)
	op.plan.target = &api.ProjectRelease{Number: release}
	return op
}

// rollBack restores the target release. It waits for running migrations, builds and checks the plan, and applies it as a new release. A dry
// run shows a preview instead of applying the plan.
func (op *operation) rollBack(ctx context.Context, c console.Client, migrationTimeout time.Duration) error {
	if err := op.plan.readJobs(ctx, c); err != nil {
		return err
	}

	// Older code must not start on data that a migration is still changing.
	if err := op.planner.awaitLeftoverJobs(ctx, c, migrationTimeout); err != nil {
		return err
	}

	rp := &rollbackPlanner{plan: op.plan, opts: op.opts, observer: op.deployer.Observer, report: op.report}
	if err := rp.makePlan(ctx, c); err != nil {
		return fmt.Errorf("cannot roll back %s (nothing was changed): %w", op.plan.Project, err)
	}
	if err := op.planner.checkRollback(ctx, c); err != nil {
		return err
	}

	op.runSharedChecks(ctx, c, jobview.Accepted)
	if op.opts.DryRun {
		op.runSharedChecks(ctx, c, jobview.Previewed)
		return op.planner.preview(ctx, c)
	}

	if err := op.applier.stopFailing(ctx, c, rp.migrations); err != nil {
		return err
	}
	if rp.skipIfTargetRuns(ctx, c) {
		return nil
	}

	op.releases.keptImages = KeptImages{Services: rp.keptImages, Command: rp.withImageCommand(rp.keptImages)}
	op.deployer.Observer.Observe(RollbackStarted{Project: op.plan.Project, Release: op.plan.target.Number})
	err := op.applyAsRelease(ctx, c)
	op.checkResult(ctx, c, err)
	return err
}

// undo rolls the project back to its last successful release after a failed atomic deploy. It reuses the deploy's lock, so no other deploy
// can run in between.
func (op *operation) undo(ctx context.Context, c console.Client) error {
	lastGood := currentRelease(op.releases.history)
	op.deployer.Observer.Observe(AtomicDeployFailed{Project: op.plan.Project, CanUndo: lastGood != nil})
	if lastGood == nil {
		return nil
	}

	options := Options{Atomic: true, WithImage: op.opts.WithImage, Timeout: op.opts.Timeout}
	rollback := op.deployer.newRollback(op.plan.Project, lastGood.Number, options)
	rollback.releases.lock = op.releases.lock

	// The deploy may have just timed out on a migration whose service is still stopped, so allow at least the default timeout.
	migrationTimeout := op.opts.Timeout.Limit
	if migrationTimeout > 0 { // 0 means no limit
		migrationTimeout = max(migrationTimeout, DefaultTimeout)
	}

	stopped := op.applier.stopForDataCheck(ctx, c, lastGood.Number)
	err := rollback.rollBack(ctx, c, migrationTimeout)
	startErr := op.applier.startAgain(ctx, c, stopped)

	// The summary of the deploy is about what runs after the rollback.
	if rollback.releases.history != nil {
		op.releases.history = rollback.releases.history
		op.releases.keptImages = rollback.releases.keptImages
	}
	return cmp.Or(err, startErr)
}
