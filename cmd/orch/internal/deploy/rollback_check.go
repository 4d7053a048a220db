package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A rollbackPlanner makes a plan of an earlier release, which brings back its code and leaves the data alone.
type rollbackPlanner struct {
	plan     *plan
	opts     *Options
	observer Observer
	report   output.Reporter

	migrations []string // the jobs that are not run again
	keptValues []string // the jobs that stay as they are, since a write would give them a secret that has failed
	keptImages []string // the services that stay as they are, since they have data
}

// makePlan reads the target release, makes the plan of it, and fails if the cluster lacks something that it needs.
func (rp *rollbackPlanner) makePlan(ctx context.Context, c console.Client) error {
	project := rp.plan.Project
	all, err := Releases(ctx, c, project, api.ReleaseQuery{})
	if err != nil {
		return err
	}

	number := cmp.Or(rp.plan.target.Number, wayBack(all))
	if number == 0 {
		return api.Errorf(api.JobNotFound, "no earlier successful release found").
			WithHint("to list releases, run: orch history -p %s; to roll back a single job, run: orch rollback JOB", project)
	}

	found, err := Releases(ctx, c, project, api.ReleaseQuery{Number: number, Check: true})
	switch {
	case err != nil:
		return err
	case len(found) == 0:
		return api.Errorf(api.JobNotFound, "release %d not found", number).
			WithHint("to list the last %[2]d releases, run: orch history -p %[1]s", project, api.ProjectReleasesKept)
	case !found[0].State.Good():
		return api.Errorf(api.Invalid, "release %d was never fully deployed (state: %s)", number, found[0].State).
			WithHint("deploy its files again, or choose another release: orch history -p %s", project)
	}
	rp.plan.target = &found[0]

	if err := rp.checkFailedValues(ctx, c); err != nil {
		return err
	}

	facts, err := rp.readFacts(ctx, c, all)
	if err != nil {
		return err
	}
	if err := rp.planServices(facts); err != nil {
		return err
	}
	return rp.checkContents(ctx, c)
}

// skipsRollback reports whether the target still runs after a failed deploy, so that there is nothing to roll back. If so, it tells the
// user, who may have meant the release before.
func (rp *rollbackPlanner) skipsRollback(ctx context.Context, c console.Client) bool {
	needsWrite := func(job api.Job) bool {
		now := rp.plan.stored[job.Name]
		isWell := now.Status != nil && now.Status.State == api.JobRunning || now.Schedule != ""
		return !isWell || len(job.Differs(now)) > 0
	}
	if rp.opts.Atomic || len(rp.plan.orphans()) > 0 || slices.ContainsFunc(rp.plan.Jobs(), needsWrite) {
		return false
	}

	all, err := Releases(ctx, c, rp.plan.Project, api.ReleaseQuery{})
	if err != nil || len(all) == 0 {
		return false
	}
	good := stillRunning(all, rp.plan.storedJobs())
	if good == nil || good.Number != rp.plan.target.Number {
		return false
	}

	at := slices.IndexFunc(all, func(r api.ProjectRelease) bool { return r.Number == good.Number })
	rp.observer.Observe(RollbackSkipped{Project: rp.plan.Project, Release: good.Number, Earlier: wayBack(all[at:])})
	return true
}

// checkFailedValues finds the jobs that have gone back by themselves from the current value of a secret, which the rollback would give them
// again. It notes those in rp.keptValues that are as the target release has them, and fails for any other.
func (rp *rollbackPlanner) checkFailedValues(ctx context.Context, c console.Client) error {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()

	for _, s := range rp.plan.target.Services {
		now := rp.plan.stored[s.Service.Job]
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
			rp.keptValues = append(rp.keptValues, now.Name)
			rp.report.Notef("%s was already rolled back automatically and is unchanged; %s", s.Service.Name, notes[0])
		default:
			return api.Errorf(api.Stale, "%s would get the same file or secret that made it fail", s.Service.Name).
				WithHint("%s; for a file of the project, restore it and run: orch deploy", notes[0])
		}
	}
	return nil
}

// checkContents fails if an image, a directory or a file of the planned jobs is gone.
func (rp *rollbackPlanner) checkContents(ctx context.Context, c console.Client) error {
	for _, s := range rp.plan.Services {
		for _, image := range s.Job.Images() {
			if slices.Contains(rp.plan.target.Missing, image) {
				return rp.lacks(fmt.Sprintf("the image %s of %s", image, s.Name))
			}
		}
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	notes, err := jobspec.CheckValues(ctx, c, rp.plan.Jobs()...)
	for _, note := range notes {
		rp.report.Notef("%s", note)
	}
	return err
}

// lacks returns the error for something of the target release that is gone.
func (rp *rollbackPlanner) lacks(what string) error {
	return api.Errorf(api.ImageNotFound,
		"release %d requires %s, which is not available from any live node or registry", rp.plan.target.Number, what).
		WithHint("deploy the files of that release again, or choose another release: orch history -p %s", rp.plan.Project)
}

// withImageCommand returns the command that repeats this rollback, and also takes back the images of these services.
func (rp *rollbackPlanner) withImageCommand(services []string) string {
	names := strings.Join(slices.Concat(rp.opts.WithImage, services), ",")
	return fmt.Sprintf("orch rollback -p %s %d --with-image %s", rp.plan.Project, rp.plan.target.Number, names)
}
