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

// A rollbackPlanner builds a plan that restores the code of an earlier release without changing any data.
type rollbackPlanner struct {
	plan     *plan
	opts     *Options
	observer Observer
	report   output.Reporter

	migrations []string // the jobs that are not run again
	keptValues []string // jobs left unchanged, because a write would give them a secret value that made them fail
	keptImages []string // services that keep their current image because they have data
}

// makePlan loads the target release and builds the rollback plan from it. It fails if the release was never fully deployed, or needs images
// or files that are no longer available.
func (rp *rollbackPlanner) makePlan(ctx context.Context, c console.Client) error {
	project := rp.plan.Project
	releases, err := Releases(ctx, c, project, api.ReleaseQuery{})
	if err != nil {
		return err
	}

	number := cmp.Or(rp.plan.target.Number, defaultRollbackTarget(releases))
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

	facts, err := rp.readFacts(ctx, c, releases)
	if err != nil {
		return err
	}
	if err := rp.planServices(facts); err != nil {
		return err
	}
	return rp.checkContents(ctx, c)
}

// skipsRollback reports whether the rollback is unnecessary because the target release is still running after a failed deploy. If so, it
// tells the user, who may have meant the release before that. The automatic rollback of an atomic deploy is never skipped.
func (rp *rollbackPlanner) skipsRollback(ctx context.Context, c console.Client) bool {
	needsWrite := func(job api.Job) bool {
		stored := rp.plan.stored[job.Name]
		isWorking := stored.Status != nil && stored.Status.State == api.JobRunning || stored.Schedule != ""
		return !isWorking || len(job.Differs(stored)) > 0
	}
	if rp.opts.Atomic || len(rp.plan.orphans()) > 0 || slices.ContainsFunc(rp.plan.Jobs(), needsWrite) {
		return false
	}

	releases, err := Releases(ctx, c, rp.plan.Project, api.ReleaseQuery{})
	if err != nil || len(releases) == 0 {
		return false
	}
	good := stillRunning(releases, rp.plan.storedJobs())
	if good == nil || good.Number != rp.plan.target.Number {
		return false
	}

	i := slices.IndexFunc(releases, func(r api.ProjectRelease) bool { return r.Number == good.Number })
	rp.observer.Observe(RollbackSkipped{Project: rp.plan.Project, Release: good.Number, Earlier: defaultRollbackTarget(releases[i:])})
	return true
}

// checkFailedValues handles jobs that were rolled back automatically because the current value of a secret made them fail. Writing such a
// job would give it the bad value again. If the job already matches the target release and is not stopped, it is added to rp.keptValues and
// left alone. Otherwise the rollback fails.
func (rp *rollbackPlanner) checkFailedValues(ctx context.Context, c console.Client) error {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()

	for _, s := range rp.plan.target.Services {
		stored := rp.plan.stored[s.Service.Job]
		if stored.RolledBack == nil || s.Spec == nil {
			continue
		}

		// Check only the secrets that the target release also uses.
		probe := stored
		probe.Secrets = slices.DeleteFunc(slices.Clone(stored.Secrets), func(f api.SecretFile) bool {
			return !slices.ContainsFunc(s.Spec.Secrets, func(o api.SecretFile) bool { return o.Secret == f.Secret })
		})
		notes, err := jobspec.CheckValues(ctx, c, probe)
		switch {
		case err != nil:
			return err
		case len(notes) == 0:
			// Writing the job would not change any of these values.
		case len(stored.Differs(*s.Spec)) == 0 && !isStopped(stored):
			rp.keptValues = append(rp.keptValues, stored.Name)
			rp.report.Notef("%s was already rolled back automatically and is unchanged; %s", s.Service.Name, notes[0])
		default:
			return api.Errorf(api.Stale, "%s would get the same file or secret that made it fail", s.Service.Name).
				WithHint("%s; for a file of the project, restore it and run: orch deploy", notes[0])
		}
	}
	return nil
}

// checkContents fails if an image, directory or file that the planned jobs need is no longer available.
func (rp *rollbackPlanner) checkContents(ctx context.Context, c console.Client) error {
	for _, s := range rp.plan.Services {
		for _, image := range s.Job.Images() {
			if slices.Contains(rp.plan.target.Missing, image) {
				return rp.unavailableError(fmt.Sprintf("the image %s of %s", image, s.Name))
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

// unavailableError returns the error for an item, such as an image, that the target release needs but that is no longer available.
func (rp *rollbackPlanner) unavailableError(item string) error {
	return api.Errorf(api.ImageNotFound,
		"release %d requires %s, which is not available from any live node or registry", rp.plan.target.Number, item).
		WithHint("deploy the files of that release again, or choose another release: orch history -p %s", rp.plan.Project)
}

// withImageCommand returns the command line that repeats this rollback and also rolls back the images of the given services.
func (rp *rollbackPlanner) withImageCommand(services []string) string {
	names := strings.Join(slices.Concat(rp.opts.WithImage, services), ",")
	return fmt.Sprintf("orch rollback -p %s %d --with-image %s", rp.plan.Project, rp.plan.target.Number, names)
}
