package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// Promote lets the named services of a project, or all that have canaries, continue their updates in the order of depends_on. It finishes
// the release that is paused, and makes no new one.
func (d Deployer) Promote(ctx context.Context, project string, services []string, options Options) error {
	op := d.newOperation(toPromote, compose.Source{Project: project}, options)
	return d.Session.Connect(ctx, func(ctx context.Context, c console.Client) error {
		// The user has judged the canaries that run now, and not those of a deploy that gets the lock first.
		judged, err := op.planner.findCanaries(ctx, c, services)
		if err != nil {
			return err
		}

		return op.locked(ctx, c, func(ctx context.Context, c console.Client) error {
			if err := op.planner.planPromotion(ctx, c, services, judged); err != nil {
				return err
			}
			defer op.releases.read(ctx, c)

			err := op.applier.apply(ctx, c)
			op.checkResult(ctx, c, err)
			if err != nil {
				return err
			}
			return op.showJobs(ctx, c)
		})
	})
}

// findCanaries reads plan.stored, and returns by job the template hashes of the canaries of these services or, if none is named, of all.
func (pl *planner) findCanaries(ctx context.Context, c console.Client, services []string) (map[string]string, error) {
	project := pl.plan.Project
	names, err := console.InProject(ctx, c, project, services)
	if err == nil {
		err = pl.plan.readJobs(ctx, c)
	}
	if err != nil {
		return nil, err
	}

	none := func(in string) error {
		return api.Errorf(api.Stale, "%s has no canaries", in).WithHint("to list the tasks, run: orch ps -o wide -p %s", project)
	}
	templates := map[string]string{}
	for _, name := range names {
		if job := pl.plan.stored[name]; job.Update.Canary > 0 {
			templates[name] = job.Template
		} else if len(services) > 0 {
			return nil, none(name)
		}
	}

	if len(templates) == 0 {
		return nil, none("the project " + project)
	}
	return templates, nil
}

// planPromotion makes the plan of the services with canaries. It fails unless these are the judged ones, which ran before the command had
// the lock.
func (pl *planner) planPromotion(ctx context.Context, c console.Client, services []string, judged map[string]string) error {
	project := pl.plan.Project
	now, err := pl.findCanaries(ctx, c, services)
	if err != nil {
		return err
	}

	if !maps.Equal(now, judged) {
		return api.Errorf(api.Stale, "the canaries of %s have changed in the meantime, so nothing was promoted", project).
			WithHint("check the new canaries before you promote again: orch history -p %s", project)
	}

	all, err := Releases(ctx, c, project, api.ReleaseQuery{})
	if err != nil {
		return fmt.Errorf("cannot promote %s: %w", project, err)
	}

	var released []api.ReleasedService
	if len(all) > 0 {
		released = all[0].Services
	}

	for _, name := range slices.Sorted(maps.Keys(now)) {
		s := compose.Service{Name: name, Job: pl.plan.stored[name].Spec()}
		if i := indexOfJob(released, name); i >= 0 {
			s.Name = released[i].Service.Name
		}
		pl.plan.Services = append(pl.plan.Services, s)
	}

	pl.plan.Disabled = slices.DeleteFunc(slices.Collect(maps.Keys(pl.plan.stored)), pl.plan.Has)
	orderServices(pl.plan.Services, released)
	return nil
}

// promote is [applier.write] for a promotion. It starts no job that is stopped.
func (a *applier) promote(ctx context.Context, c console.Client, s *rollout, j *progress.Job) (map[string]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	before, err := progress.StatusOf(ctx, c, j.Name)
	if err != nil {
		return nil, fmt.Errorf("cannot promote %s: %w", j.Name, err)
	}

	j.After(before)
	asked := j.Now()
	w, err := PromoteJob(ctx, c, a.plan.stored[j.Name])
	if err != nil {
		return nil, fmt.Errorf("cannot promote %s: %w", j.Name, err)
	}

	s.changed = true
	j.Stored(w, j.Now().Sub(asked))
	j.Timeout = a.opts.Timeout.ForRollout(w.Job)
	old := before.Templates()
	delete(old, w.Job.Template)
	return old, nil
}

// PromoteJob lets the update of a stored job go on beyond its canaries, unless the job has changed since it was read.
func PromoteJob(ctx context.Context, c console.Client, job api.Job) (api.Written, error) {
	job.Update.Canary, job.Update.Paused = 0, false
	return c.Put(ctx, job, api.WriteOptions{IfMatch: job.ETag, KeepDigest: true})
}

// showCanaries says which jobs wait at their canaries and how these do, and which were updated whole although they asked for some.
func (a *applier) showCanaries(ctx context.Context, c console.Client) error {
	asking := slices.DeleteFunc(a.plan.Jobs(), func(j api.Job) bool { return j.Update.Canary == 0 })
	var waiting []api.Job
	for _, asked := range asking {
		limited, cancel := context.WithTimeout(ctx, console.RequestTimeout)
		job, err := c.Job(limited, asked.Name)
		cancel()
		old, existed := a.plan.stored[asked.Name]
		switch {
		case err != nil:
			return fmt.Errorf("cannot show the canaries of %s: %w", asked.Name, err)
		case job.Update.Canary > 0:
			waiting = append(waiting, job)
		case existed && old.Update.Canary == 0 && old.Template != job.Template && job.Type != api.BatchJob:
			a.report.Warnf("all tasks of %s get the new version, because it has no more than %s",
				job.Name, output.Count(asked.Update.Canary, "working task"))
		}
	}

	if len(waiting) == 0 {
		return nil
	}
	if !a.opts.Detach {
		jobview.WatchCanaries(ctx, a.report, c, waiting...)
	}

	names := output.Texts(waiting, func(j api.Job) string { return j.Name })
	a.observer.Observe(CanariesWaiting{Project: a.plan.Project, Jobs: names})
	return nil
}
