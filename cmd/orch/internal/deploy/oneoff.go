package deploy

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// labelOneOff marks a one-off command of a project, which is none of its services.
const labelOneOff = "orch.one-off"

// MarkOneOff labels job as a one-off command, if it belongs to a project.
func MarkOneOff(job *api.Job) {
	if job.Labels[api.LabelProject] != "" {
		job.Labels = maps.Clone(job.Labels)
		job.Labels[labelOneOff] = "true"
	}
}

func isOneOff(job api.Job) bool { return job.Labels[labelOneOff] != "" }

// sparesOneOff reports whether the named job is a one-off command that stays. Only --prune removes one, once it has ended.
func (d *command) sparesOneOff(name string) bool {
	job := d.jobs[name]
	complete := job.Status != nil && job.Status.State == api.JobComplete
	mayRun := !complete && !ended(job) && !isStopped(job)
	return isOneOff(job) && (!d.prune || mayRun)
}

// oneOffSource returns how the Compose file in this directory is read to run the service or job of that name once.
func oneOffSource(env *cli.Env, name string) compose.Source {
	return compose.Source{Services: []string{name}, Environ: env.Environ(), Stdin: env.Stdin, OneOff: true}
}

// FileMayHave reports whether this directory has a Compose file with a service or job of that name, or one with errors.
func FileMayHave(ctx context.Context, env *cli.Env, name string) bool {
	source := oneOffSource(env, name)
	if compose.Name(ctx, source) == "" {
		return false
	}
	project, err := compose.Load(ctx, source)
	return err != nil || slices.Contains(project.ServiceNames(), name)
}

// OneOff returns the job for a service or job of the Compose file in this directory that is not deployed, for orch run --like. Unless
// dryRun is set, it sends the images and files, and runs the jobs that this one depends on. The services that it depends on have to be
// deployed, since only a release changes them.
func OneOff(ctx context.Context, env *cli.Env, c cli.Client, name string, dryRun bool) (job api.Job, err error) {
	d := &command{env: env, dryRun: dryRun, source: oneOffSource(env, name)}
	if err := d.read(ctx, nil); err != nil {
		return job, err
	}
	if err := d.readJobs(ctx, c); err != nil {
		return job, err
	}
	runs, err := d.keepOneOff(name)
	if err != nil {
		return job, err
	}
	if err := d.prepareOneOff(ctx, c); err != nil {
		return job, err
	}
	for _, s := range d.plan.Services {
		if s.Name == name {
			job = s.Job
		} else if runs[s.Name] && !dryRun {
			if err := d.runFirst(ctx, c, s); err != nil {
				return job, err
			}
		}
	}
	job.Status = &api.Status{State: api.JobStopped}
	return job, nil
}

// CheckManual fails if the Compose file allows job to run only by its schedule.
func CheckManual(job api.Job) error {
	if job.Labels[compose.LabelManual] != "false" {
		return nil
	}
	return api.Errorf(api.Invalid, "%s runs only by its schedule", job.Name).
		WithHint("remove manual: false from its triggers in the Compose file, and deploy that")
}

// keepOneOff reduces d.plan to the named service, the jobs that it depends on, and the builds of their images. It returns the names of
// those that are to run.
func (d *command) keepOneOff(name string) (runs map[string]bool, err error) {
	runs = map[string]bool{}
	needed := map[string]bool{name: true}
	for _, s := range slices.Backward(d.plan.Services) { // each comes after what it depends on
		stored, deployed := d.jobs[s.Job.Name]
		switch {
		case !needed[s.Name]:
		case s.Name == name || s.IsJob:
			if err := CheckManual(s.Job); err != nil {
				return nil, err
			}
			runs[s.Name] = true
			for _, after := range s.After {
				needed[after.Service] = true
			}
		case !deployed || progress.Status{Job: stored}.Stopped():
			return nil, api.Errorf(api.NotRunning, "it depends on %s, which does not run", s.Name).
				WithHint("orch deploy %s starts that", s.Name)
		}
	}
	keep := map[string]bool{}
	for i := range d.plan.Services {
		s := &d.plan.Services[i]
		keep[s.Name] = runs[s.Name] || d.lendImage(s, runs)
	}
	d.plan.Keep(keep)
	return runs, nil
}

// lendImage gives the services in runs that name the image of builder the one that is deployed. It reports whether they need a build of
// builder instead, and then takes all from builder that the build does not need.
func (d *command) lendImage(builder *compose.Service, runs map[string]bool) (builds bool) {
	stored, deployed := d.jobs[builder.Job.Name]
	for i := range d.plan.Services {
		s := &d.plan.Services[i]
		switch {
		case !runs[s.Name] || !builder.BuildsFor(*s):
		case deployed && s.Build == nil:
			s.Job.Image, s.Job.Digest, s.Job.Pull = stored.Image, stored.Digest, stored.Pull
		default:
			builds = true
		}
	}
	if builds {
		*builder = builder.BuildOnly()
	}
	return builds
}

// prepareOneOff takes those steps of a deploy that a task without ports and names needs.
func (d *command) prepareOneOff(ctx context.Context, c cli.Client) error {
	if err := d.checkOrigin(); err != nil {
		return err
	}
	steps := []func(context.Context, cli.Client) error{d.findNetworkOwners, d.placeLocal, d.checkUpload, d.checkAllowances}
	if !d.dryRun {
		steps = append(steps, d.prepare)
	}
	for _, step := range steps {
		if err := step(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// runFirst runs s, a job on which a one-off command depends, to its end. It is removed if it succeeds.
func (d *command) runFirst(ctx context.Context, c cli.Client, s compose.Service) error {
	job := s.Job
	job.Name = compose.JobName(d.plan.Project, fmt.Sprintf("%s-run-%.4s", s.Name, strings.ToLower(rand.Text())))
	job.Schedule, job.TimeZone = "", ""
	job.Ports = nil
	job.Domains = nil
	job.Aliases = nil
	job.Copies = 0
	MarkOneOff(&job)
	w := cli.NewWaiter(d.env, c, 0)
	tell(w, "%s runs first, as %s", s.Name, job.Name)
	if _, err := runStep(ctx, w, job); err != nil {
		return err
	}
	removeStep(ctx, w, job.Name)
	return nil
}
