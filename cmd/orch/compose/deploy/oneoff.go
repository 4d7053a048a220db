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
	r.Source.Services = []string{r.Service}
	r.Source.OneOff = true
	op := d.newOperation(toDeploy, r.Source, r.Options)
	command := &oneOff{
		op:                 op,
		plan:               op.plan,
		opts:               op.opts,
		observer:           d.Observer,
		report:             op.report,
		startsDependencies: r.StartsDependencies,
	}

	err = d.Session.Connect(ctx, func(ctx context.Context, c console.Client) (err error) {
		job, err = command.prepare(ctx, op.client(c), r.Service)
		return err
	})
	if err != nil {
		return job, err
	}

	// The hooks expect the service's normal command.
	job.PostStart = nil
	job.PreStop = nil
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
func (oo *oneOff) prepare(ctx context.Context, c console.Client, name string) (api.Job, error) {
	const noPullArgument, noUsageHint = "", ""
	if err := oo.op.files.readToDeploy(ctx, noPullArgument, noUsageHint); err != nil {
		return api.Job{}, err
	}
	if err := inOrder(ctx, c, oo.plan.readJobs, oo.op.files.preserveBindMounts); err != nil {
		return api.Job{}, err
	}

	toRun, toStart, err := oo.resolveDependencies(name)
	if err != nil {
		return api.Job{}, err
	}

	// Deploy the dependencies that are not running.
	if oo.startsDependencies {
		toStart = append(toStart, oo.exitedDependencies(name)...)
	}
	if len(toStart) > 0 {
		if err := oo.deployDependencies(ctx, c, toStart); err != nil {
			return api.Job{}, err
		}
		if err := oo.plan.readJobs(ctx, c); err != nil {
			return api.Job{}, err
		}
	}
	if err := oo.awaitConditions(ctx, c, toRun); err != nil {
		return api.Job{}, err
	}

	// From here on, the plan contains only the service and the Compose jobs that must run before it.
	oo.plan.Keep(toRun)
	oo.useReleaseImages()
	if err := oo.checkAndSend(ctx, c); err != nil {
		return api.Job{}, err
	}
	return oo.runDependenciesOf(ctx, c, name)
}

// runDependenciesOf runs the dependencies of a one-off command, which are all services in the plan except the named one. It
// returns the named service's job without running it. A dry run runs nothing.
func (oo *oneOff) runDependenciesOf(ctx context.Context, c console.Client, name string) (api.Job, error) {
	var job api.Job
	for _, s := range oo.plan.Services {
		if s.Name == name {
			job = s.Job
			continue
		}
		if oo.opts.DryRun {
			continue
		}
		if err := oo.runDependency(ctx, c, s); err != nil {
			return job, err
		}
	}

	// Pass on the status of the deployed service. A service that is not deployed counts as stopped.
	job.Status = oo.plan.stored[job.Name].Status
	if job.Status == nil {
		job.Status = &api.Status{State: api.JobStopped}
	}
	return job, nil
}

// checkAndSend checks the plan of a one-off command and, unless this is a dry run, uploads what its jobs need.
func (oo *oneOff) checkAndSend(ctx context.Context, c console.Client) error {
	if err := oo.op.planner.checkOneOff(ctx, c); err != nil {
		return err
	}
	if oo.opts.DryRun {
		return nil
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

	source := oo.op.files.source
	source.Services = services
	source.OneOff = false

	options := *oo.opts
	options.NoDeps = true
	options.Timeout = progress.Timeout{Limit: DefaultTimeout}

	deployOp := oo.op.deployer.newOperation(toDeploy, source, options)
	deployOp.files.project = oo.op.files.project // a file on stdin cannot be read again
	if err := deployOp.files.makePlan(); err != nil {
		return err
	}
	deployOp.plan.captureReleaseInfo(deployOp.files.project)
	return deployOp.locked(ctx, c, deployOp.deploy)
}

// resolveDependencies returns what must happen for a one-off run of the named service. The entries of toRun run once: the
// service itself, and its dependencies from the jobs section of the Compose file. The entries of toStart are the other
// dependencies that are stopped or not deployed.
func (oo *oneOff) resolveDependencies(name string) (toRun map[string]bool, toStart []string, err error) {
	toRun = map[string]bool{}
	needed := map[string]bool{name: true}

	// The plan lists dependencies first, so a single backward pass finds the indirect dependencies too.
	for _, s := range slices.Backward(oo.plan.Services) {
		if !needed[s.Name] {
			continue
		}

		// Follow the dependencies only of services that are about to run or start.
		runsOnce := s.Name == name || s.IsJob
		if runsOnce {
			if err := CheckManual(s.Job); err != nil {
				return nil, nil, err
			}
			toRun[s.Name] = true
			addDependencies(needed, s)
		} else if oo.plan.isNewOrStopped(s.Job.Name) {
			toStart = append(toStart, s.Name)
			addDependencies(needed, s)
		}
	}
	return toRun, toStart, nil
}

// addDependencies adds the names of the service's direct dependencies to the set.
func addDependencies(set map[string]bool, s compose.Service) {
	for _, after := range s.After {
		set[after.Service] = true
	}
}

// exitedDependencies returns the direct and indirect dependencies of the named service whose tasks have all exited.
func (oo *oneOff) exitedDependencies(name string) []string {
	var exited []string
	needed := map[string]bool{name: true}

	// The plan lists dependencies first, so a single backward pass finds the indirect dependencies too.
	for _, s := range slices.Backward(oo.plan.Services) {
		if !needed[s.Name] {
			continue
		}
		addDependencies(needed, s)
		if s.Name == name {
			continue
		}

		stored := oo.plan.stored[s.Job.Name]
		if stored.Type != api.ServiceJob {
			continue // the completed tasks of a batch job are never repeated
		}
		if isComplete(stored) || hasEndedForGood(stored) {
			exited = append(exited, s.Name)
		}
	}
	return exited
}

// awaitConditions waits until the depends_on conditions (healthy or completed) of the services in toRun are met. It only
// waits for dependencies outside toRun, and never in a dry run.
func (oo *oneOff) awaitConditions(ctx context.Context, c console.Client, toRun map[string]bool) error {
	required := oo.conditionsOf(toRun)
	for _, s := range oo.plan.Services {
		watch := oo.observer.Watch(c, s.Job.Name, DefaultTimeout)
		watch.Healthy = slices.Contains(required[s.Name], compose.Healthy)
		watch.FailsIfUnhealthy = true
		watch.Ended = slices.Contains(required[s.Name], compose.Ended)
		if !watch.Healthy && !watch.Ended {
			continue
		}

		// Services in toRun have not started yet. The caller runs them later, in dependency order.
		if toRun[s.Name] || oo.opts.DryRun {
			continue
		}
		if err := watch.UntilReached(ctx, nil); err != nil {
			return err
		}
	}
	return nil
}

// conditionsOf collects the depends_on entries of the named services. It maps each dependency to the conditions that it must
// meet.
func (oo *oneOff) conditionsOf(names map[string]bool) map[string][]string {
	conditions := map[string][]string{}
	for _, s := range oo.plan.Services {
		if !names[s.Name] {
			continue
		}
		for _, after := range s.After {
			conditions[after.Service] = append(conditions[after.Service], after.Condition)
		}
	}
	return conditions
}

// useReleaseImages makes a one-off command run the same code as the deployed services. If a service uses an image that
// another service builds, it gets the deployed version of that image. A forced build disables this.
func (oo *oneOff) useReleaseImages() {
	if oo.opts.Build.Force {
		return
	}

	for _, builder := range oo.plan.Builders {
		stored, deployed := oo.plan.stored[builder.Job.Name]
		if !deployed {
			continue
		}
		for i := range oo.plan.Services {
			s := &oo.plan.Services[i]
			if s.Build == nil && builder.BuildsFor(*s) {
				copyImage(&s.Job, stored)
			}
		}
	}
}

// runDependency runs a Compose job that a one-off command depends on, and waits for it to finish. It runs under a temporary name and is
// removed if it succeeds.
func (oo *oneOff) runDependency(ctx context.Context, c console.Client, s compose.Service) error {
	job := s.Job
	job.Name = oo.plan.temporaryJobName(s.Name, "run")
	job.Schedule = ""
	job.TimeZone = ""
	job.Ports = nil
	job.Domains = nil
	job.Aliases = nil
	job.Copies = 0
	job.Apart = ""
	job.MaxAttempts = 0
	job.Restart.Policy = "no"
	MarkOneOff(&job)

	runner := newStepRunner(oo.observer, c, noTimeout)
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

// isOneOffToKeep reports whether the named job is a one-off command that the deploy must keep. A one-off job is removed only with --prune,
// and only if it is no longer running.
func (p *plan) isOneOffToKeep(name string) bool {
	job := p.stored[name]
	if !IsOneOff(job) {
		return false
	}
	if !p.opts.Prune {
		return true
	}
	finished := isComplete(job) || hasEndedForGood(job) || isStopped(job)
	return !finished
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
