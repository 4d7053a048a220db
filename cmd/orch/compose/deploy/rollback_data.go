package deploy

// When an atomic deploy fails, some services may still run their new images. The nodes check data only after its tasks have stopped, so
// the deploy stops those services. The rollback would have to stop them first anyway.

import (
	"context"
	"errors"
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/sharing"
)

// stopForDataCheck gets the nodes' verdict for each service whose image has changed since a release. A service that has to keep its image
// runs again at once, and the others stay stopped for the rollback. It returns all jobs that it may have stopped.
func (a *applier) stopForDataCheck(ctx context.Context, c console.Client, release int) (stopped []string) {
	releases, err := Releases(ctx, c, a.plan.Project, api.ReleaseQuery{Number: release})
	if err != nil || len(releases) == 0 {
		return nil // the rollback reports that
	}

	for _, released := range releases[0].Services {
		job, err := c.Job(ctx, released.Service.Job)
		if err != nil || released.Spec == nil || !needsDataCheck(job, *released.Spec) {
			continue
		}

		unchanged, err := a.checkData(ctx, c, job.Name)
		if !unchanged {
			err = errors.Join(err, a.startAgain(ctx, c, []string{job.Name}))
		}
		if err != nil {
			a.report.Warnf("cannot check the data of %s: %v", released.Service.Name, err)
		}
		stopped = append(stopped, job.Name)
	}
	return stopped
}

// needsDataCheck reports whether only a check of its data can let a job return to the target's image. A database server always writes, so
// it is not worth stopping.
func needsDataCheck(job, target api.Job) bool {
	if job.Type == api.BatchJob || job.Status == nil || !job.Status.DataUnchecked || isStopped(job) {
		return false
	}
	return job.PinnedImage() != target.PinnedImage() && !sharing.IsDatabase(job)
}

// checkData stops a job, and reports whether the nodes then find its data unchanged.
func (a *applier) checkData(ctx context.Context, c console.Client, name string) (unchanged bool, err error) {
	if err := a.stop(ctx, c, name, StoppedForDataCheck{Job: name}); err != nil {
		return false, err
	}

	err = a.observer.Waiter(c, 2*record.DataCheckLimit).Poll(ctx, func(ctx context.Context) (bool, error) {
		job, err := c.Job(ctx, name)
		if err != nil || job.Status == nil {
			return false, err
		}
		unchanged = job.Status.RollbackImage != ""
		return !job.Status.DataUnchecked, nil
	})
	return unchanged, err
}

// startAgain starts those of the named jobs that are still stopped, even after Ctrl-C.
func (a *applier) startAgain(ctx context.Context, c console.Client, names []string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), console.RequestTimeout)
	defer cancel()

	var errs []error
	for _, name := range names {
		job, err := c.Job(ctx, name)
		if err == nil && isStopped(job) {
			_, err = c.Restart(ctx, name, api.WriteOptions{})
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s may still be stopped (to start it: orch restart %[1]s): %w", name, err))
		}
	}
	return errors.Join(errs...)
}
