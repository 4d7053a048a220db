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

// A preStart runs the pre_start steps of one service. Each step is a batch job that must succeed before the service is updated.
type preStart struct {
	runner  stepRunner
	service *rollout
	ports   *portHandover
	old     api.Job         // the stored job of the service, or the zero value
	jobs    map[string]bool // names of the step jobs that may exist, including leftovers of earlier deploys
	stopped uint64          // the service's generation after this or an earlier deploy stopped it; 0 if not stopped
}

// writeAfterPreStart runs the service's pending pre_start steps, writes its job, and removes the step jobs. Like [applier.write], it
// returns the template hashes of the tasks to replace.
//
// On failure, a service that was stopped for a step is started again, unless that step may still be running.
func (a *applier) writeAfterPreStart(ctx context.Context, c console.Client, s *rollout,
	watch *progress.Job) (oldTemplates map[string]bool, err error) {
	runner := stepRunner{waiter: watch.Waiter, observe: a.observer.Observe}
	p := &preStart{runner: runner, service: s, ports: &a.plan.ports, old: a.plan.stored[s.Job.Name], jobs: map[string]bool{}}
	p.findEarlier(a.plan.stored)

	steps, err := a.plan.dueSteps(ctx, c, &s.Service)
	if err == nil {
		if err := p.run(ctx, steps); err != nil {
			return nil, err
		}
		oldTemplates, err = a.write(ctx, c, s, watch)
	}
	if err != nil {
		return nil, p.giveUp(ctx, fmt.Errorf("cannot deploy %s: %w", s.Job.Name, err))
	}

	for _, name := range slices.Sorted(maps.Keys(p.jobs)) {
		p.runner.remove(ctx, name)
	}
	return oldTemplates, nil
}

// run runs the pre_start steps in order, stopping the service before any step that can write to its data. It returns at the first failure,
// after restarting the service if that is safe.
func (p *preStart) run(ctx context.Context, steps []api.Job) error {
	name := p.service.Job.Name
	for i, step := range steps {
		p.jobs[step.Name] = true
		if err := p.stopFor(ctx, steps[i:]); err != nil {
			return p.giveUp(ctx, err)
		}

		p.runner.observe(StepStarted{Step: step.Name, Job: name})
		outcome, err := p.runner.run(ctx, withStopLabel(withoutDirectoryPins(step.Spec()), p.stopped))
		if outcome == stepMayRun && p.stopped != 0 {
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

// findEarlier records the service's step jobs that earlier deploys left in the cluster. It also detects whether the service is still
// stopped on behalf of one of those steps.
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

// withStopLabel returns the step with a label recording that its service was stopped for it. The label's value is the generation of the
// stopped service. If the generation is 0, the step is returned unchanged.
func withStopLabel(step api.Job, generation uint64) api.Job {
	if generation != 0 {
		step.Labels = maps.Clone(step.Labels)
		step.Labels[api.LabelPreStartStops] = strconv.FormatUint(generation, 10)
	}
	return step
}

// stopFor stops the service and waits for its tasks to exit if the next pre_start step, steps[0], can write to the service's data. The
// images of all remaining steps are pulled first, to keep the downtime short.
func (p *preStart) stopFor(ctx context.Context, steps []api.Job) error {
	name := p.service.Job.Name
	sharedPath, err := writtenByBoth(ctx, p.runner.waiter.Service, steps[0], p.old)
	if sharedPath == "" {
		return err
	}

	readCtx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	before, err := progress.StatusOf(readCtx, p.runner.waiter.Service, name)
	if err != nil {
		return fmt.Errorf("cannot stop %s: %w", name, err)
	}

	// Leave an idle batch job alone, because restarting it afterwards would trigger a run.
	if before.Job.Type == api.BatchJob && !slices.ContainsFunc(before.Tasks, api.Task.MayRun) {
		return nil
	}

	// A task on an unreachable node cannot be stopped, and may still write.
	if err := checkReachable(before, steps[0].Name); err != nil {
		return err
	}

	if !before.Stopped() {
		generation := before.Job.Generation + 1 // the generation that the job will have once it is stopped
		if err := p.fetchImages(ctx, steps, generation); err != nil {
			return err
		}

		p.runner.observe(ServiceStopped{Job: name, Step: steps[0].Name, Data: sharedPath})
		p.stopped = generation

		// Complete the request even after Ctrl-C, because the cleanup must know whether the service was stopped.
		writeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), console.RequestTimeout)
		defer cancel()
		written, err := p.runner.waiter.Service.Stop(writeCtx, name, api.WriteOptions{IfMatch: before.Job.ETag})
		if err != nil {
			return fmt.Errorf("cannot stop %s: %w", name, err)
		}

		// Stopping changed the job's ETag, which the later write needs as its precondition.
		p.service.etag = written.Job.ETag
		p.service.replaces = before.Templates()
		p.ports.noteWrite(name, before.Job.ETag, written.Job.ETag)
	}
	return p.watch().UntilGone(ctx, before)
}

// watch returns a watcher for the service's tasks. It does not redraw the screen, which is showing the progress of the rollouts.
func (p *preStart) watch() *progress.Job {
	w := *p.runner.waiter
	w.Redraw = false
	return &progress.Job{Waiter: &w, Name: p.service.Job.Name, Short: true}
}

// fetchImages pulls the images of all steps and of the service onto the first step's node, while the service is still running. It pulls
// each image by running a placeholder job whose command is never executed.
//
// The placeholder has the first step's name and labels, and records the generation that the service will have once it is stopped. The
// cluster therefore always has a job that explains why the service was stopped.
func (p *preStart) fetchImages(ctx context.Context, steps []api.Job, generation uint64) error {
	// Pin the placeholder to the node that the step's dry run chose.
	placeholder := pullOnlyJob(steps[0])
	for _, slot := range slices.Backward(steps[0].Plan.Slots) {
		switch {
		case slot.Action != "create":
			// Only new tasks show where the step will run.
		case slot.Node == "":
			p.runner.observe(StepUnplaced{Step: placeholder.Name, Reason: slot.Reason})
			return exit.Status(exit.Waiting)
		default:
			placeholder.Constraints = []string{placement.OnNode(slot.Node)}
		}
	}

	fetched := map[string]bool{}
	for _, job := range append(slices.Clip(steps), p.service.Job) {
		if fetched[job.Image] {
			continue
		}
		fetched[job.Image] = true
		placeholder.Image, placeholder.Digest, placeholder.Pull = job.Image, job.Digest, job.Pull

		// It is not an error if no node accepts the placeholder, because the step can pull the image itself.
		if outcome, err := p.runner.run(ctx, withStopLabel(placeholder, generation)); err != nil && outcome != stepUnplaced {
			return err
		}
	}
	return nil
}

// pullOnlyJob returns a placeholder batch job whose only effect is that a node pulls the given job's image. The placeholder has the same
// name, resources and constraints as the job, but its command is never executed.
func pullOnlyJob(job api.Job) api.Job {
	idle := api.NewJob()
	idle.Name = job.Name
	idle.Labels = maps.Clone(job.Labels)
	delete(idle.Labels, api.LabelPreStartImage) // the placeholder also runs other images, and has no mounts for their VOLUME paths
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

// giveUp cleans up after a failed rollout and always returns cause. If the service was stopped for a pre_start step, giveUp starts it
// again, even after Ctrl-C.
func (p *preStart) giveUp(ctx context.Context, cause error) error {
	name := p.service.Job.Name
	if p.stopped == 0 {
		if len(p.jobs) > 0 && p.old.Name != "" {
			p.runner.observe(ServiceUntouched{Job: name})
		}
		return cause
	}

	writeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), console.RequestTimeout)
	defer cancel()
	status, err := progress.StatusOf(writeCtx, p.runner.waiter.Service, name)
	if err == nil && !status.Stopped() {
		return cause
	}
	if err == nil {
		_, err = p.runner.waiter.Service.Restart(writeCtx, name, api.WriteOptions{IfMatch: status.Job.ETag})
	}
	if err != nil {
		p.runner.observe(ServiceRestarted{Job: name, Err: err})
		return cause
	}

	p.runner.observe(ServiceRestarted{Job: name})
	if ctx.Err() == nil {
		err := p.watch().UntilReached(ctx, nil)
		if err != nil && !errors.As(err, new(exit.Status)) { // for an exit status, the watcher has already printed the reason
			notices(p.runner.observe).Warnf("%s", err)
		}
	}
	return cause
}
