package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// A OneOff asks for a single run of a service as the files describe it now, whether it is deployed or not.
type OneOff struct {
	Source  compose.Source
	Service string
	Options Options

	// StartsDependencies has the services deployed that Service needs and that do not run, as docker compose run does. Without it, they
	// have to be deployed already.
	StartsDependencies bool
}

// PrepareOneOff returns the job for r, without hooks, for the caller to run. Except in a dry run, it first sends the images and files,
// and runs the jobs that the service depends on.
func (d Deployer) PrepareOneOff(ctx context.Context, r OneOff) (job api.Job, err error) {
	r.Source.Services, r.Source.OneOff = []string{r.Service}, true
	op := d.newOperation(toDeploy, r.Source, r.Options)
	oo := &oneOff{op: op, plan: op.plan, opts: op.opts, observer: d.Observer, report: op.report, startsDependencies: r.StartsDependencies}

	err = d.Session.Connect(ctx, func(ctx context.Context, c console.Client) (err error) {
		job, err = oo.prepare(ctx, c, r.Service)
		return err
	})
	if err != nil {
		return job, err
	}

	job.PostStart, job.PreStop = nil, nil // they expect the program of the service
	MarkOneOff(&job)
	return job, nil
}

// A oneOff sees to the dependencies of a one-off command.
type oneOff struct {
	plan     *plan
	opts     *Options
	observer Observer
	report   output.Reporter

	op                 *operation
	startsDependencies bool
}

// prepare does all that has to precede a single run of the named service, and returns its job.
func (oo *oneOff) prepare(ctx context.Context, c console.Client, name string) (job api.Job, err error) {
	if err := oo.op.files.readToDeploy(ctx, "", ""); err != nil {
		return job, err
	}
	if err := oo.plan.readJobs(ctx, c); err != nil {
		return job, err
	}

	if err := oo.op.files.keepMounts(ctx, c); err != nil {
		return job, err
	}

	runs, idle, err := oo.needs(name)
	if err != nil {
		return job, err
	}

	if oo.startsDependencies {
		idle = append(idle, oo.exitedDependencies(name)...)
	}
	if len(idle) > 0 {
		if err := oo.startFirst(ctx, c, idle); err != nil {
			return job, err
		}
		if err := oo.plan.readJobs(ctx, c); err != nil {
			return job, err
		}
	}

	if err := oo.awaitConditions(ctx, c, runs); err != nil {
		return job, err
	}

	oo.plan.Keep(runs)
	oo.lendImages()
	if err := oo.checkAndSend(ctx, c); err != nil {
		return job, err
	}

	for _, s := range oo.plan.Services {
		if s.Name == name {
			job = s.Job
		} else if !oo.opts.DryRun {
			if err := oo.runFirst(ctx, c, s); err != nil {
				return job, err
			}
		}
	}

	job.Status = cmp.Or(oo.plan.stored[job.Name].Status, &api.Status{State: api.JobStopped})
	return job, nil
}

// checkAndSend checks the plan and, except in a dry run, prepares it.
func (oo *oneOff) checkAndSend(ctx context.Context, c console.Client) error {
	if err := oo.op.planner.checkOneOff(ctx, c); err != nil || oo.opts.DryRun {
		return err
	}
	return oo.op.preparer.prepare(ctx, c)
}

// startFirst deploys the named services, on which the one-off command depends, if it may. It leaves all others as they are.
func (oo *oneOff) startFirst(ctx context.Context, c console.Client, services []string) error {
	if !oo.startsDependencies {
		return api.Errorf(api.NotRunning, "dependency %s is not running", services[0]).
			WithHint("to start it, run: orch deploy %s", services[0])
	}
	if oo.opts.DryRun {
		oo.report.DryRunf("deploy %s", strings.Join(services, ", "))
		return nil
	}

	source, options := oo.op.files.source, *oo.opts
	source.Services, source.OneOff = services, false
	options.NoDeps, options.Timeout = true, progress.Timeout{Limit: DefaultTimeout}

	first := oo.op.deployer.newOperation(toDeploy, source, options)
	first.files.project = oo.op.files.project // a file on stdin cannot be read again
	if err := first.files.makePlan(); err != nil {
		return err
	}
	first.plan.describe()
	return first.locked(ctx, c, first.deploy)
}

// needs returns what runs for a one-off command: the named service, and the jobs that it depends on. Idle lists the services that
// have to run for these, and do not.
func (oo *oneOff) needs(name string) (runs map[string]bool, idle []string, err error) {
	runs = map[string]bool{}
	needed := map[string]bool{name: true}
	for _, s := range slices.Backward(oo.plan.Services) { // each comes after what it depends on
		stored, deployed := oo.plan.stored[s.Job.Name]
		switch {
		case !needed[s.Name]:
			continue
		case s.Name == name || s.IsJob:
			if err := CheckManual(s.Job); err != nil {
				return nil, nil, err
			}
			runs[s.Name] = true
		case !deployed || isStopped(stored):
			idle = append(idle, s.Name)
		default:
			continue
		}

		for _, after := range s.After {
			needed[after.Service] = true
		}
	}
	return runs, idle, nil
}

// exitedDependencies lists the services that the named one depends on, also by way of others, and whose tasks have all exited. It leaves
// out batch jobs, which never repeat what is complete.
func (oo *oneOff) exitedDependencies(name string) (exited []string) {
	needed := map[string]bool{name: true}
	for _, s := range slices.Backward(oo.plan.Services) { // each comes after what it depends on
		if !needed[s.Name] {
			continue
		}
		for _, after := range s.After {
			needed[after.Service] = true
		}

		stored := oo.plan.stored[s.Job.Name]
		complete := stored.Status != nil && stored.Status.State == api.JobComplete
		if s.Name != name && stored.Type == api.ServiceJob && (complete || isOver(stored)) {
			exited = append(exited, s.Name)
		}
	}
	return exited
}

// awaitConditions waits until the deployed services are healthy or have ended, as far as those in runs depend on that.
func (oo *oneOff) awaitConditions(ctx context.Context, c console.Client, runs map[string]bool) error {
	for _, s := range oo.plan.Services {
		asks := func(condition string) bool {
			return slices.ContainsFunc(oo.plan.Services, func(o compose.Service) bool {
				return runs[o.Name] && slices.Contains(o.After, compose.Condition{Service: s.Name, Condition: condition})
			})
		}
		j := oo.observer.Watch(c, s.Job.Name, DefaultTimeout)
		j.Healthy, j.Ended = asks(compose.Healthy), asks(compose.Ended)
		if runs[s.Name] || oo.opts.DryRun || !j.Healthy && !j.Ended {
			continue
		}
		if err := j.UntilReached(ctx, nil); err != nil {
			return err
		}
	}
	return nil
}

// lendImages gives each service of the plan that names the image of a deployed builder the one that runs there, so that a one-off command
// has the code of the release. A build that the flags ask for comes first.
func (oo *oneOff) lendImages() {
	for _, builder := range oo.plan.Builders {
		stored, deployed := oo.plan.stored[builder.Job.Name]
		for i := range oo.plan.Services {
			if s := &oo.plan.Services[i]; deployed && !oo.opts.Build.Force && s.Build == nil && builder.BuildsFor(*s) {
				s.Job.Image, s.Job.Digest, s.Job.Pull = stored.Image, stored.Digest, stored.Pull
			}
		}
	}
}

// runFirst runs s, a job on which a one-off command depends, to its end. It is removed if it succeeds.
func (oo *oneOff) runFirst(ctx context.Context, c console.Client, s compose.Service) error {
	job := s.Job
	job.Name = oo.plan.temporaryJobName(s.Name, "run")
	job.Schedule, job.TimeZone = "", ""
	job.Ports = nil
	job.Domains = nil
	job.Aliases = nil
	job.Copies = 0
	MarkOneOff(&job)

	runner := newStepRunner(oo.observer, c, 0)
	oo.report.Notef("Running dependency %s as %s", s.Name, job.Name)
	if _, err := runner.run(ctx, job); err != nil {
		return err
	}

	runner.remove(ctx, job.Name)
	return nil
}

// temporaryJobName returns a new name for a job that does something once for a service, and is removed then.
func (p *plan) temporaryJobName(service, purpose string) string {
	return compose.JobName(p.Project, fmt.Sprintf("%s-%s-%.4s", service, purpose, strings.ToLower(rand.Text())))
}

// MarkOneOff labels job as a one-off command, if it belongs to a project.
func MarkOneOff(job *api.Job) {
	if job.Labels[api.LabelProject] != "" {
		job.Labels = maps.Clone(job.Labels)
		job.Labels[api.LabelOneOff] = "true"
	}
}

// IsOneOff reports whether job is a one-off command of a project.
func IsOneOff(job api.Job) bool { return job.Labels[api.LabelOneOff] != "" }

// sparesOneOff reports whether the named job is a one-off command that stays. Only --prune removes one, once it has ended.
func (p *plan) sparesOneOff(name string) bool {
	job := p.stored[name]
	complete := job.Status != nil && job.Status.State == api.JobComplete
	mayRun := !complete && !isOver(job) && !isStopped(job)
	return IsOneOff(job) && (!p.opts.Prune || mayRun)
}

// FileMayHave reports whether this directory has a Compose file with a service or job of that name, or one with errors.
func FileMayHave(ctx context.Context, env *console.Env, name string) bool {
	source := compose.Source{Services: []string{name}, Environ: env.Environ(), Stdin: env.Stdin, OneOff: true}
	if compose.Name(ctx, source) == "" {
		return false
	}
	project, err := compose.Load(ctx, source)
	return err != nil || slices.Contains(project.ServiceNames(), name)
}

// CheckManual fails if the Compose file allows job to run only by its schedule.
func CheckManual(job api.Job) error {
	if job.Labels[compose.LabelManual] != "false" {
		return nil
	}
	return api.Errorf(api.Invalid, "%s can only run on its schedule", job.Name).
		WithHint("remove manual: false from its triggers in the Compose file, and deploy again")
}
