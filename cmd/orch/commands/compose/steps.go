package compose

import (
	"bytes"
	"context"
	"io"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/deployview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// A deployStep is orch deploy.
type deployStep struct {
	source      compose.Source
	options     deploy.Options // without Scale and Timeout
	scale       []string       // SERVICE=N, as the user has written it
	timeout     seconds
	onlyMissing bool // source has the services that --no-recreate deploys, whose dependencies must stay as they are
}

func (s deployStep) run(ctx context.Context, in invocation) error {
	r := deploy.Request{Source: deploy.SourceIn(in.session.Env, s.source), Options: s.options}
	r.Source.Stdin = bytes.NewReader(in.piped)
	r.Options.NoDeps = s.options.NoDeps || s.onlyMissing
	r.Options.Timeout = s.timeout.or(deploy.DefaultTimeout)

	r.Options.Scale = map[string]int{}
	for _, size := range nonEmpty(s.scale) {
		service, tasks, err := deploy.ParseScale(size)
		if err != nil {
			return invalidFlag("--scale", size, err)
		}
		r.Options.Scale[service] = tasks
	}

	results := noResults
	if s.options.DryRun {
		results = output.Destination{To: in.session.Env.Stdout, Options: in.table}
	}
	return deployview.NewDeployer(in.session, results).Deploy(ctx, r)
}

func (s deployStep) commandLine() line {
	source, o := s.source, s.options
	return line{"deploy"}.
		value("file", source.Files...).value("project", source.Project).
		value("project-directory", source.ProjectDir).value("node-directory", source.NodeDir).
		value("profile", source.Profiles...).value("env-file", source.EnvFiles...).
		flag("build", o.Build.Force).flag("no-build", source.NoBuild).value("pull", string(o.Pull)).flag("prune", o.Prune).
		flag("wait", o.WaitHealthy).seconds("timeout", s.timeout).flag("no-restart", o.NoRestart).
		flag("without-data", o.WithoutData).flag("take-over", o.TakeOver).
		flag("force-recreate", o.Recreate).flag("no-deps", o.NoDeps).value("scale", s.scale...).
		flag("no-deps", s.onlyMissing).value("service", source.Services...).flag("dry-run", o.DryRun)
}

// A stopStep is orch stop.
type stopStep struct {
	jobs    []string
	timeout seconds // after which tasks are killed
}

func (s stopStep) on(names []string) step {
	s.jobs = names
	return s
}

func (s stopStep) run(ctx context.Context, in invocation) (err error) {
	changer := in.changer()
	changer.StopTimeout, err = s.timeout.asStopTimeout()
	if err != nil {
		return err
	}
	return changer.Stop(ctx, s.jobs)
}

func (s stopStep) commandLine() line {
	return line{"stop"}.seconds("stop-timeout", s.timeout).with(s.jobs...)
}

// A restartStep is orch restart.
type restartStep struct {
	jobs                 []string
	options              jobops.RestartOptions
	timeout, stopTimeout seconds
}

func (s restartStep) on(names []string) step {
	s.jobs = names
	return s
}

func (s restartStep) run(ctx context.Context, in invocation) (err error) {
	changer := in.changer()
	changer.Timeout = s.timeout.or(jobops.DefaultTimeout)
	changer.StopTimeout, err = s.stopTimeout.asStopTimeout()
	if err != nil {
		return err
	}
	return changer.Restart(ctx, s.jobs, s.options)
}

func (s restartStep) commandLine() line {
	return line{"restart"}.flag("no-run", s.options.NoRun).flag("in-place", s.options.InPlace).
		seconds("timeout", s.timeout).seconds("stop-timeout", s.stopTimeout).with(s.jobs...)
}

// A waitStep is orch wait.
type waitStep struct {
	jobs    []string
	timeout seconds
}

func (s waitStep) on(names []string) step {
	s.jobs = names
	return s
}

func (s waitStep) run(ctx context.Context, in invocation) error {
	return jobops.Wait(ctx, in.session, s.jobs, api.GoalRunning, s.timeout.duration, io.Discard)
}

func (s waitStep) commandLine() line {
	return line{"wait"}.seconds("timeout", s.timeout).with(s.jobs...)
}

// A healthStep waits until the health checks of jobs pass, as --wait does for services that are not deployed again.
type healthStep struct {
	jobs    []string
	timeout seconds
}

func (s healthStep) on(names []string) step {
	s.jobs = names
	return s
}

func (s healthStep) run(ctx context.Context, in invocation) error {
	return in.session.Connect(ctx, func(ctx context.Context, c console.Client) error {
		for _, name := range s.jobs {
			waiter := console.NewWaiter(in.session.Env, c, s.timeout.or(deploy.DefaultTimeout).Limit)
			watch := &progress.Job{Waiter: waiter, Name: name, Healthy: true, FailsIfUnhealthy: true, FailsIfUnproven: true}
			if err := watch.UntilReached(ctx, nil); err != nil {
				return err
			}
		}
		return nil
	})
}

// commandLine returns the nearest command. Unlike this step, it does not wait for health checks.
func (s healthStep) commandLine() line { return waitStep(s).commandLine() }

// A scaleStep is orch scale. Each size is JOB=N, with N as the user has written it.
type scaleStep struct{ sizes []string }

func (scaleStep) on(sizes []string) step { return scaleStep{sizes} }

func (s scaleStep) run(ctx context.Context, in invocation) error {
	sizes, err := jobops.ParseSizes(s.sizes)
	if err != nil {
		return err
	}
	return in.changer().Scale(ctx, sizes)
}

func (s scaleStep) commandLine() line { return line{"scale"}.with(s.sizes...) }

// A removeStep is orch rm. It deletes no volumes.
type removeStep struct{ jobs []string }

func (removeStep) on(jobs []string) step { return removeStep{jobs} }

func (s removeStep) run(ctx context.Context, in invocation) error {
	return in.changer().Remove(ctx, s.jobs, jobops.RemoveOptions{})
}

func (s removeStep) commandLine() line { return line{"rm"}.with(s.jobs...) }

// A removeVolumesStep is orch volume rm.
type removeVolumesStep struct{ volumes []string }

func (removeVolumesStep) on(volumes []string) step { return removeVolumesStep{volumes} }

func (s removeVolumesStep) run(ctx context.Context, in invocation) error {
	return jobops.RemoveVolumes(ctx, in.session, s.volumes, jobops.VolumeScope{}, &output.Collector[api.VolumeCopy]{Out: io.Discard})
}

func (s removeVolumesStep) commandLine() line { return line{"volume", "rm"}.with(s.volumes...) }

// A removeSecretsStep is orch secret rm.
type removeSecretsStep struct{ secrets []string }

func (removeSecretsStep) on(secrets []string) step { return removeSecretsStep{secrets} }

func (s removeSecretsStep) run(ctx context.Context, in invocation) error {
	return in.session.Connect(ctx, func(ctx context.Context, c console.Client) error {
		return console.RemoveAll(ctx, s.secrets, &output.Collector[api.Secret]{Out: io.Discard}, c.RemoveSecret)
	})
}

func (s removeSecretsStep) commandLine() line { return line{"secret", "rm"}.with(s.secrets...) }
