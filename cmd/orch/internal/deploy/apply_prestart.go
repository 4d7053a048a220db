package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// A preStart runs the steps of one service.
type preStart struct {
	runner  stepRunner
	service *rollout
	ports   *portHandover
	old     api.Job         // the stored job of the service, or the zero value
	jobs    map[string]bool // the steps that the cluster may have, also from earlier deploys
	stopped uint64          // the generation of the service if this or an earlier deploy has stopped it, or else 0
}

// writeAfterPreStart runs the steps of s that are due, and then is [applier.write]. After a failure, a service that was stopped for a step
// starts again, unless that step may still run.
func (a *applier) writeAfterPreStart(ctx context.Context, c console.Client, s *rollout,
	j *progress.Job) (old map[string]bool, err error) {
	runner := stepRunner{waiter: j.Waiter, observe: a.observer.Observe}
	p := &preStart{runner: runner, service: s, ports: &a.plan.ports, old: a.plan.stored[s.Job.Name], jobs: map[string]bool{}}
	p.findEarlier(a.plan.stored)

	steps, err := a.plan.dueSteps(ctx, c, &s.Service)
	if err == nil {
		if err := p.run(ctx, steps); err != nil {
			return nil, err
		}
		old, err = a.write(ctx, c, s, j)
	}
	if err != nil {
		return nil, p.giveUp(ctx, fmt.Errorf("cannot deploy %s: %w", s.Job.Name, err))
	}

	for _, name := range slices.Sorted(maps.Keys(p.jobs)) {
		p.runner.remove(ctx, name)
	}
	return old, nil
}

// run runs the steps, one after the other, until one fails.
func (p *preStart) run(ctx context.Context, steps []api.Job) error {
	name := p.service.Job.Name
	for i, step := range steps {
		p.jobs[step.Name] = true
		if err := p.stopFor(ctx, steps[i:]); err != nil {
			return p.giveUp(ctx, err)
		}

		p.runner.observe(StepStarted{Step: step.Name, Job: name})
		end, err := p.runner.run(ctx, withStopLabel(withoutDirectoryPins(step.Spec()), p.stopped))
		if end == stepMayRun && p.stopped != 0 {
			// Starting the service now would give its data two writers.
			p.runner.observe(ServiceLeftStopped{Job: name, Step: step.Name})
			return err
		}
		if err != nil {
			return p.giveUp(ctx, err)
		}
	}
	return nil
}

// findEarlier notes the steps that earlier deploys have left among jobs, and whether the service is still stopped for one of them.
func (p *preStart) findEarlier(jobs map[string]api.Job) {
	isStopped := progress.Status{Job: p.old}.Stopped()
	for name, job := range jobs {
		if job.Labels[api.LabelPreStartOf] != p.service.Job.Name {
			continue
		}
		p.jobs[name] = true
		if isStopped && job.Labels[api.LabelPreStartStops] == strconv.FormatUint(p.old.Generation, 10) {
			p.stopped = p.old.Generation
		}
	}
}

// withStopLabel returns step with the label that its service is stopped for it, and has that generation then. 0 adds no label.
func withStopLabel(step api.Job, generation uint64) api.Job {
	if generation != 0 {
		step.Labels = maps.Clone(step.Labels)
		step.Labels[api.LabelPreStartStops] = strconv.FormatUint(generation, 10)
	}
	return step
}

// stopFor stops the service if the first of the remaining steps can write to its data, and waits until its tasks have ended.
func (p *preStart) stopFor(ctx context.Context, steps []api.Job) error {
	name := p.service.Job.Name
	data, err := writtenByBoth(ctx, p.runner.waiter.Service, steps[0], p.old)
	if data == "" {
		return err
	}

	reading, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	before, err := progress.StatusOf(reading, p.runner.waiter.Service, name)
	if err != nil {
		return fmt.Errorf("cannot stop %s: %w", name, err)
	}
	if before.Job.Type == api.BatchJob && !slices.ContainsFunc(before.Tasks, api.Task.MayRun) {
		return nil // starting it again would begin a run
	}

	// A task on an unreachable node cannot be stopped, and may still write.
	if err := checkReachable(before, steps[0].Name); err != nil {
		return err
	}

	if !before.Stopped() {
		generation := before.Job.Generation + 1
		if err := p.fetchImages(ctx, steps, generation); err != nil {
			return err
		}

		p.runner.observe(ServiceStopped{Job: name, Step: steps[0].Name, Data: data})
		p.stopped = generation
		writing, cancel := context.WithTimeout(context.WithoutCancel(ctx), console.RequestTimeout) // the answer matters also after Ctrl-C
		defer cancel()
		written, err := p.runner.waiter.Service.Stop(writing, name, api.WriteOptions{IfMatch: before.Job.ETag})
		if err != nil {
			return fmt.Errorf("cannot stop %s: %w", name, err)
		}

		p.service.etag = written.Job.ETag
		p.service.replaces = before.Templates()
		p.ports.noteWrite(name, before.Job.ETag, written.Job.ETag)
	}
	return p.watch().UntilGone(ctx, before)
}

// watch returns a wait for the tasks of the service that redraws nothing, since the screen belongs to the rollouts.
func (p *preStart) watch() *progress.Job {
	w := *p.runner.waiter
	w.Redraw = false
	return &progress.Job{Waiter: &w, Name: p.service.Job.Name, Short: true}
}

// fetchImages has the node of the first step fetch the images of all steps and of the service, while that still serves. For each it starts
// a container whose program never runs. That takes the name and the labels of the step, so the service is never stopped without a trace.
func (p *preStart) fetchImages(ctx context.Context, steps []api.Job, generation uint64) error {
	idle := idleJob(steps[0])
	for _, slot := range slices.Backward(steps[0].Plan.Slots) {
		switch {
		case slot.Action != "create":
		case slot.Node == "":
			p.runner.observe(StepUnplaced{Step: idle.Name, Reason: slot.Reason})
			return exit.Status(exit.Waiting)
		default:
			idle.Constraints = []string{placement.OnNode(slot.Node)}
		}
	}

	fetched := map[string]bool{}
	for _, job := range append(slices.Clip(steps), p.service.Job) {
		if fetched[job.Image] {
			continue
		}
		fetched[job.Image] = true
		idle.Image, idle.Digest, idle.Pull = job.Image, job.Digest, job.Pull
		if end, err := p.runner.run(ctx, withStopLabel(idle, generation)); err != nil && end != stepUnplaced { // the step can fetch it too
			return err
		}
	}
	return nil
}

// idleJob returns a step with the name, the image and the place of job, whose program never runs. So its node only fetches the image.
func idleJob(job api.Job) api.Job {
	idle := api.NewJob()
	idle.Name = job.Name
	idle.Labels = maps.Clone(job.Labels)
	delete(idle.Labels, api.LabelPreStartImage) // it runs other images too, and lacks the mounts that cover their VOLUME paths
	idle.Image, idle.Digest, idle.Pull = job.Image, job.Digest, job.Pull
	idle.Resources = job.Resources
	idle.Constraints = job.Constraints
	idle.Type = api.BatchJob
	idle.Restart = api.Restart{Policy: "no"}
	idle.Attended = true
	idle.Command = []string{"true"}
	idle.StopTimeout = 0
	idle.Healthcheck.Disable = true
	return idle
}

// giveUp starts the service again if it was stopped for a step, also after Ctrl-C, and returns why.
func (p *preStart) giveUp(ctx context.Context, why error) error {
	name := p.service.Job.Name
	if p.stopped == 0 {
		if len(p.jobs) > 0 && p.old.Name != "" {
			p.runner.observe(ServiceUntouched{Job: name})
		}
		return why
	}

	writing, cancel := context.WithTimeout(context.WithoutCancel(ctx), console.RequestTimeout)
	defer cancel()
	now, err := progress.StatusOf(writing, p.runner.waiter.Service, name)
	if err == nil && !now.Stopped() {
		return why
	}
	if err == nil {
		_, err = p.runner.waiter.Service.Restart(writing, name, api.WriteOptions{IfMatch: now.Job.ETag})
	}
	if err != nil {
		p.runner.observe(ServiceRestarted{Job: name, Err: err})
		return why
	}

	p.runner.observe(ServiceRestarted{Job: name})
	if ctx.Err() == nil {
		err := p.watch().UntilReached(ctx, nil)
		if err != nil && !errors.As(err, new(exit.Status)) { // else the wait has said why
			notices(p.runner.observe).Warnf("%s", err)
		}
	}
	return why
}
