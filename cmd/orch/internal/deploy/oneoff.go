package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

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
func (d *command) sparesOneOff(name string) bool {
	job := d.jobs[name]
	complete := job.Status != nil && job.Status.State == api.JobComplete
	mayRun := !complete && !ended(job) && !isStopped(job)
	return IsOneOff(job) && (!d.prune || mayRun)
}

// FileMayHave reports whether this directory has a Compose file with a service or job of that name, or one with errors.
func FileMayHave(ctx context.Context, env *cli.Env, name string) bool {
	source := compose.Source{Services: []string{name}, Environ: env.Environ(), Stdin: env.Stdin, OneOff: true}
	if compose.Name(ctx, source) == "" {
		return false
	}
	project, err := compose.Load(ctx, source)
	return err != nil || slices.Contains(project.ServiceNames(), name)
}

// OneOff returns the job for a service or job of the Compose file in this directory that is not deployed, for orch run --like. Unless
// dryRun is set, it sends the images and files, and runs the jobs that this one depends on. The services that it depends on have to be
// deployed, since only a release changes them.
func OneOff(ctx context.Context, env *cli.Env, c cli.Client, name string, dryRun bool) (api.Job, error) {
	d := Run{Service: name, DryRun: dryRun}.command(env)
	return d.oneOff(ctx, c, name, func(idle []string) error {
		return api.Errorf(api.NotRunning, "it depends on %s, which does not run", idle[0]).WithHint("orch deploy %s starts that", idle[0])
	})
}

// A Run is a one-off command as docker compose run has it: of a service as the files describe it now, whether it is deployed or not.
type Run struct {
	Source  compose.Source
	Service string
	NoDeps  bool   // start and run nothing that it depends on
	Build   bool   // also build images again whose files have not changed
	Pull    string // as the flag --pull of orch deploy, or ""

	DryRun, WithoutData, TakeOver bool // as the flags of orch deploy
}

// Job returns the job to run, without hooks. Unless DryRun is set, it first deploys the services that this one depends on and that do not
// run, sends the images and files, and runs the jobs that it depends on.
func (r Run) Job(env *cli.Env, cmd *cobra.Command) (job api.Job, err error) {
	d := r.command(env)
	d.restartsExited = true
	if r.Pull != "" {
		if err := d.pull.Set(r.Pull); err != nil {
			return job, exit.Usagef("--pull: %s", err)
		}
	}
	err = cli.WithClient(env, cmd, func(ctx context.Context, c cli.Client) (err error) {
		job, err = d.oneOff(ctx, c, r.Service, func(idle []string) error { return d.startFirst(ctx, cmd, c, idle) })
		return err
	})
	if err != nil {
		return job, err
	}
	job.PostStart, job.PreStop = nil, nil // they expect the program of the service
	MarkOneOff(&job)
	return job, nil
}

func (r Run) command(env *cli.Env) *command {
	r.Source.Services, r.Source.OneOff = []string{r.Service}, true
	return &command{env: env, source: r.Source, noDeps: r.NoDeps, builds: buildFlags{again: r.Build},
		dryRun: r.DryRun, withoutData: r.WithoutData, takeOver: r.TakeOver}
}

// oneOff prepares the named service to run once, and returns its job. If that needs services which do not run, it calls start with them.
func (d *command) oneOff(ctx context.Context, c cli.Client, name string, start func(idle []string) error) (job api.Job, err error) {
	if err := d.read(ctx, nil); err != nil {
		return job, err
	}
	if err := d.readJobs(ctx, c); err != nil {
		return job, err
	}
	if err := d.keepMounts(ctx, c); err != nil {
		return job, err
	}
	runs, idle, err := d.needsOfOneOff(name)
	if err != nil {
		return job, err
	}
	if d.restartsExited {
		idle = append(idle, d.exitedDependencies(name)...)
	}
	if len(idle) > 0 {
		if err := start(idle); err != nil {
			return job, err
		}
		if err := d.readJobs(ctx, c); err != nil {
			return job, err
		}
	}
	if err := d.awaitConditions(ctx, c, runs); err != nil {
		return job, err
	}
	d.plan.Keep(runs)
	d.lendImages()
	if err := d.prepareOneOff(ctx, c); err != nil {
		return job, err
	}
	for _, s := range d.plan.Services {
		if s.Name == name {
			job = s.Job
		} else if !d.dryRun {
			if err := d.runFirst(ctx, c, s); err != nil {
				return job, err
			}
		}
	}
	job.Status = cmp.Or(d.jobs[job.Name].Status, &api.Status{State: api.JobStopped})
	return job, nil
}

// startFirst deploys the named services, on which the one-off command of d depends. It leaves all others as they are.
func (d *command) startFirst(ctx context.Context, cmd *cobra.Command, c cli.Client, services []string) error {
	if d.dryRun {
		d.say("dry run: deploy %s", strings.Join(services, ", "))
		return nil
	}
	first := &command{env: d.env, source: d.source, project: d.project, dir: d.dir, noDeps: true,
		pull: d.pull, builds: d.builds, withoutData: d.withoutData, takeOver: d.takeOver, timeout: jobspec.Seconds(defaultTimeout)}
	first.source.Services, first.source.OneOff = services, false
	if err := first.makePlan(); err != nil {
		return err
	}
	return first.deployWithLock(ctx, cmd, c, func(context.Context, cli.Client) error { return nil })
}

// CheckManual fails if the Compose file allows job to run only by its schedule.
func CheckManual(job api.Job) error {
	if job.Labels[compose.LabelManual] != "false" {
		return nil
	}
	return api.Errorf(api.Invalid, "%s runs only by its schedule", job.Name).
		WithHint("remove manual: false from its triggers in the Compose file, and deploy that")
}

// needsOfOneOff returns what runs for a one-off command: the named service, and the jobs that it depends on. Idle lists the services that
// have to run for these, and do not.
func (d *command) needsOfOneOff(name string) (runs map[string]bool, idle []string, err error) {
	runs = map[string]bool{}
	needed := map[string]bool{name: true}
	for _, s := range slices.Backward(d.plan.Services) { // each comes after what it depends on
		stored, deployed := d.jobs[s.Job.Name]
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
func (d *command) exitedDependencies(name string) (exited []string) {
	needed := map[string]bool{name: true}
	for _, s := range slices.Backward(d.plan.Services) { // each comes after what it depends on
		if !needed[s.Name] {
			continue
		}
		for _, after := range s.After {
			needed[after.Service] = true
		}

		stored := d.jobs[s.Job.Name]
		complete := stored.Status != nil && stored.Status.State == api.JobComplete
		if s.Name != name && stored.Type == api.ServiceJob && (complete || ended(stored)) {
			exited = append(exited, s.Name)
		}
	}
	return exited
}

// awaitConditions waits until the deployed services are healthy or have ended, as far as those in runs depend on that.
func (d *command) awaitConditions(ctx context.Context, c cli.Client, runs map[string]bool) error {
	for _, s := range d.plan.Services {
		asks := func(condition string) bool {
			return slices.ContainsFunc(d.plan.Services, func(o compose.Service) bool {
				return runs[o.Name] && slices.Contains(o.After, compose.Condition{Service: s.Name, Condition: condition})
			})
		}
		j := &progress.Job{Waiter: cli.NewWaiter(d.env, c, defaultTimeout), Name: s.Job.Name, Short: true}
		j.Healthy, j.Ended = asks(compose.Healthy), asks(compose.Ended)
		if runs[s.Name] || d.dryRun || !j.Healthy && !j.Ended {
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
func (d *command) lendImages() {
	for _, builder := range d.plan.Builders {
		stored, deployed := d.jobs[builder.Job.Name]
		for i := range d.plan.Services {
			if s := &d.plan.Services[i]; deployed && !d.builds.again && s.Build == nil && builder.BuildsFor(*s) {
				s.Job.Image, s.Job.Digest, s.Job.Pull = stored.Image, stored.Digest, stored.Pull
			}
		}
	}
}

// prepareOneOff takes those steps of a deploy that a task without ports and names needs.
func (d *command) prepareOneOff(ctx context.Context, c cli.Client) error {
	if err := d.checkOrigin(); err != nil {
		return err
	}
	steps := []func(context.Context, cli.Client) error{
		d.nameAnonymous, d.findNetworkOwners, d.placeLocal, d.checkUpload, d.checkAllowances, d.checkPaths,
	}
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
	job.Name = d.passingName(s.Name, "run")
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

// passingName returns a new name for a job that does something once for a service, and is removed then.
func (d *command) passingName(service, purpose string) string {
	return compose.JobName(d.plan.Project, fmt.Sprintf("%s-%s-%.4s", service, purpose, strings.ToLower(rand.Text())))
}
