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

// A OneOff is a request to run a service once, as currently defined in the Compose files. The service does not have to be deployed.
type OneOff struct {
	Source  compose.Source
	Service string
	Options Options

	// StartsDependencies deploys any dependencies of the service that are not running, as docker compose run does. If it is false, the
	// dependencies must already be deployed.
	StartsDependencies bool
}

// PrepareOneOff returns a job that runs the requested service once, without its lifecycle hooks. The caller is responsible for running it.
// Unless this is a dry run, PrepareOneOff first uploads the images and files, and runs the jobs that the service depends on.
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

	job.PostStart, job.PreStop = nil, nil // the hooks expect the service's normal command
	MarkOneOff(&job)
	return job, nil
}

// A oneOff prepares the dependencies of a one-off command.
type oneOff struct {
	plan     *plan
	opts     *Options
	observer Observer
	report   output.Reporter

	op                 *operation
	startsDependencies bool
}

// prepare gets the cluster ready for a one-off run of the named service and returns the job to run. It makes sure that the service's
// dependencies are ready, and uploads its images and files.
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

	toRun, toStart, err := oo.needs(name)
	if err != nil {
		return job, err
	}

	// Deploy the dependencies that are not running.
	if oo.startsDependencies {
		toStart = append(toStart, oo.exitedDependencies(name)...)
	}
	if len(toStart) > 0 {
		if err := oo.deployDependencies(ctx, c, toStart); err != nil {
			return job, err
		}
		if err := oo.plan.readJobs(ctx, c); err != nil {
			return job, err
		}
	}

	if err := oo.awaitConditions(ctx, c, toRun); err != nil {
		return job, err
	}

	// From here on, the plan contains only the service and the Compose jobs that must run before it.
	oo.plan.Keep(toRun)
	oo.useReleaseImages()
	if err := oo.checkAndSend(ctx, c); err != nil {
		return job, err
	}

	for _, s := range oo.plan.Services {
		if s.Name == name {
			job = s.Job
		} else if !oo.opts.DryRun {
			if err := oo.runDependency(ctx, c, s); err != nil {
				return job, err
			}
		}
	}

	// Pass on the status of the deployed service. A service that is not deployed counts as stopped.
	job.Status = cmp.Or(oo.plan.stored[job.Name].Status, &api.Status{State: api.JobStopped})
	return job, nil
}

// checkAndSend checks the plan of a one-off command and, unless this is a dry run, uploads what its jobs need.
func (oo *oneOff) checkAndSend(ctx context.Context, c console.Client) error {
	if err := oo.op.planner.checkOneOff(ctx, c); err != nil || oo.opts.DryRun {
		return err
	}
	return oo.op.preparer.prepare(ctx, c)
}

// deployDependencies deploys the given dependencies of a one-off command, leaving all other services unchanged. It returns an error instead
// if the command is not allowed to start dependencies.
func (oo *oneOff) deployDependencies(ctx context.Context, c console.Client, services []string) error {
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

	deployOp := oo.op.deployer.newOperation(toDeploy, source, options)
	deployOp.files.project = oo.op.files.project // a file on stdin cannot be read again
	if err := deployOp.files.makePlan(); err != nil {
		return err
	}
	deployOp.plan.describe()
	return deployOp.locked(ctx, c, deployOp.deploy)
}

// needs walks the dependencies of a one-off command. The set toRun contains the named service and the Compose jobs that it depends on, each
// of which is run once. The list toStart contains the required services that are stopped or not deployed.
func (oo *oneOff) needs(name string) (toRun map[string]bool, toStart []string, err error) {
	toRun = map[string]bool{}
	needed := map[string]bool{name: true}

	// The plan lists dependencies first, so a single backward pass finds the indirect dependencies too.
	for _, s := range slices.Backward(oo.plan.Services) {
		stored, deployed := oo.plan.stored[s.Job.Name]
		switch {
		case !needed[s.Name]:
			continue
		case s.Name == name || s.IsJob:
			if err := CheckManual(s.Job); err != nil {
				return nil, nil, err
			}
			toRun[s.Name] = true
		case !deployed || isStopped(stored):
			toStart = append(toStart, s.Name)
		default:
			// The service is already deployed, so its own dependencies are not examined.
			continue
		}

		for _, after := range s.After {
			needed[after.Service] = true
		}
	}
	return toRun, toStart, nil
}

// exitedDependencies returns the direct and indirect dependencies of the named service whose tasks have all exited. It omits batch jobs,
// because their completed tasks are never repeated.
func (oo *oneOff) exitedDependencies(name string) (exited []string) {
	needed := map[string]bool{name: true}

	// The plan lists dependencies first, so a single backward pass finds the indirect dependencies too.
	for _, s := range slices.Backward(oo.plan.Services) {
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

// awaitConditions waits for deployed services to become healthy or to complete, wherever a service in toRun requires that through
// depends_on. It does not wait in a dry run.
func (oo *oneOff) awaitConditions(ctx context.Context, c console.Client, toRun map[string]bool) error {
	for _, s := range oo.plan.Services {
		isRequired := func(condition string) bool {
			return slices.ContainsFunc(oo.plan.Services, func(o compose.Service) bool {
				return toRun[o.Name] && slices.Contains(o.After, compose.Condition{Service: s.Name, Condition: condition})
			})
		}
		watch := oo.observer.Watch(c, s.Job.Name, DefaultTimeout)
		watch.Healthy, watch.Ended = isRequired(compose.Healthy), isRequired(compose.Ended)

		// Services in toRun have not started yet. The caller runs them later, in dependency order.
		if toRun[s.Name] || oo.opts.DryRun || !watch.Healthy && !watch.Ended {
			continue
		}
		if err := watch.UntilReached(ctx, nil); err != nil {
			return err
		}
	}
	return nil
}

// useReleaseImages makes a one-off command run the same code as the current release. If a service uses an image that another service
// builds, it gets the exact image with which that other service is deployed. This is skipped if the user forces a new build.
func (oo *oneOff) useReleaseImages() {
	for _, builder := range oo.plan.Builders {
		stored, deployed := oo.plan.stored[builder.Job.Name]
		for i := range oo.plan.Services {
			if s := &oo.plan.Services[i]; deployed && !oo.opts.Build.Force && s.Build == nil && builder.BuildsFor(*s) {
				s.Job.Image, s.Job.Digest, s.Job.Pull = stored.Image, stored.Digest, stored.Pull
			}
		}
	}
}

// runDependency runs a Compose job that a one-off command depends on, and waits for it to finish. It runs under a temporary name and is
// removed if it succeeds.
func (oo *oneOff) runDependency(ctx context.Context, c console.Client, s compose.Service) error {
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

// temporaryJobName returns a randomized name for a short-lived job of a service, such as "shop-web-pull-x7k2".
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

// keepsOneOff reports whether the named job is a one-off command that the deploy must keep. A one-off job is removed only with --prune,
// and only if it is no longer running.
func (p *plan) keepsOneOff(name string) bool {
	job := p.stored[name]
	complete := job.Status != nil && job.Status.State == api.JobComplete
	mayRun := !complete && !isOver(job) && !isStopped(job)
	return IsOneOff(job) && (!p.opts.Prune || mayRun)
}

// FileMayDefine reports whether the Compose file in the working directory may define a service or job with the given name. It also returns
// true if the file exists but cannot be loaded.
func FileMayDefine(ctx context.Context, env *console.Env, name string) bool {
	source := compose.Source{Services: []string{name}, Environ: env.Environ(), Stdin: env.Stdin, OneOff: true}
	if compose.Name(ctx, source) == "" {
		return false
	}
	project, err := compose.Load(ctx, source)
	return err != nil || slices.Contains(project.ServiceNames(), name)
}

// CheckManual returns an error if the Compose file forbids running the job manually, outside its schedule.
func CheckManual(job api.Job) error {
	if job.Labels[compose.LabelManual] != "false" {
		return nil
	}
	return api.Errorf(api.Invalid, "%s can only run on its schedule", job.Name).
		WithHint("remove manual: false from its triggers in the Compose file, and deploy again")
}
