package deploy

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// The steps of pre_start are checked, placed and prepared as services of the plan. Then each service runs its own before it is written,
// and notes that in the label [api.LabelPreStart]. So nothing but a deploy runs them: no failover, scaling or rollback does.
//
// The jobs of the steps stay until the service is written. After a deploy that was killed, they tell the next one what to wait for, and
// the nodes why the service is stopped.

// takeSteps moves the steps of pre_start from d.plan to d.steps. What a step has to wait for, its service does.
func (d *command) takeSteps() {
	d.steps = map[string][]api.Job{}
	serviceOf := map[string]string{}
	var services []compose.Service
	for _, s := range d.plan.Services {
		for i, after := range s.After {
			if name, isStep := serviceOf[after.Service]; isStep {
				s.After[i].Service = name
			}
		}
		if s.StepOf == "" {
			services = append(services, s)
			continue
		}
		serviceOf[s.Name] = s.StepOf
		owner := &services[len(services)-1]
		name := owner.Job.Name
		d.steps[name] = append(d.steps[name], s.Job)
		owner.After = append(owner.After, slices.DeleteFunc(s.After, func(a compose.Condition) bool { return a.Service == s.StepOf })...)
		for _, orphan := range d.stopBefore[s.Job.Name] {
			if !slices.Contains(d.stopBefore[name], orphan) {
				d.stopBefore[name] = append(d.stopBefore[name], orphan)
			}
		}
		if ran := d.jobs[name].Labels[api.LabelPreStart]; ran != "" {
			owner.Job.Labels[api.LabelPreStart] = ran
		}
	}
	d.plan.Services = services
}

// storedService returns the stored job of s or, if s is a step, that of its service. It is the zero value if there is none.
func (d *command) storedService(s compose.Service) api.Job {
	return d.jobs[cmp.Or(s.Job.Labels[api.LabelPreStartOf], s.Job.Name)]
}

// isStepOfFile reports whether the stored job is a step of a service that the Compose files have.
func (d *command) isStepOfFile(job api.Job) bool {
	service := job.Labels[api.LabelPreStartOf]
	return d.plan.Has(service) || slices.Contains(d.plan.Disabled, service)
}

// dueSteps returns the steps that have to run before s is written, each with the result of its dry run. That is all of them if s is new,
// its tasks are replaced or a step has changed, and else none. If there are any, s gets their label, and the digest that they run.
func (d *command) dueSteps(ctx context.Context, c cli.Client, s *compose.Service) (steps []api.Job, err error) {
	if len(d.steps[s.Job.Name]) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	old, exists := d.jobs[s.Job.Name]
	s.KeepReservation(old)
	o := d.options(s.Job)
	if len(d.ports.from) > 0 {
		o.IfMatch = "" // it may have given up a port meanwhile
	}
	next, err := d.ports.plan(ctx, c, d.withDomainsKept(s.Job), o)
	if err != nil {
		return nil, err
	}
	specs, digests := sha256.New(), sha256.New()
	pulls := false
	for _, step := range d.steps[s.Job.Name] {
		written := step.Pull
		if d.pull.policy == pullNever {
			step.Pull = "never"
		}
		planned, err := planStep(ctx, c, step, old, next)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", step.Name, err)
		}
		steps = append(steps, planned)
		pulls = pulls || d.asksRegistry(step)
		fmt.Fprintln(digests, planned.Digest)
		planned.Digest, planned.Pull = "", written // a flag changes no step
		fmt.Fprintln(specs, planned.TemplateHash(0), planned.Replicas)
	}
	// As for a service, a new image under the same name counts only if the user asks for that.
	ofSpecs := fmt.Sprintf("%.6x-", specs.Sum(nil))
	label := fmt.Sprintf("%s%.6x", ofSpecs, digests.Sum(nil))
	ran := old.Labels[api.LabelPreStart]
	sameSteps := ran == label || !pulls && strings.HasPrefix(ran, ofSpecs)
	if exists && sameSteps && next.TemplateHash(0) == old.TemplateHash(0) && !d.recreates(*s) {
		return nil, nil
	}
	s.Job.Labels = maps.Clone(s.Job.Labels) // the plan shares them with other rollouts
	s.Job.Labels[api.LabelPreStart] = label
	s.Job.Digest = next.Digest
	return steps, nil
}

// planStep returns the result of a dry run of a step of the service that is stored as old, and is to become next.
func planStep(ctx context.Context, c cli.Client, step, old, next api.Job) (api.Job, error) {
	sameImage := step.Image == next.Image
	step.Digest = ""
	if sameImage {
		step.Digest = next.Digest
	}
	if err := followData(ctx, c, &step, old); err != nil {
		return step, err
	}
	return c.Plan(ctx, step, false, api.WriteOptions{KeepDigest: sameImage})
}

// followData constrains a step to the node that has the directories which it shares with the stored job old of its service. Volumes take
// it there by themselves, but directories bind only the job that has written them.
func followData(ctx context.Context, c cli.Client, step *api.Job, old api.Job) error {
	shared := func(v api.Volume) bool { return v.OfNode() && slices.Contains(old.Data(), v.Source) }
	if old.Type == api.GlobalJob || !slices.ContainsFunc(step.Volumes, shared) {
		return nil
	}
	t, err := c.Task(ctx, api.TaskID{Job: old.Name}.Slot())
	if err != nil && api.CodeOf(err) != api.TaskNotFound {
		return err
	}
	if t.Home != "" {
		step.Constraints = []string{placement.OnNode(t.Home)}
	}
	return nil
}

// unpinned returns step with its directories as scratch, so that only its constraints choose the node. A pin would outlive the step, and
// keep that of the next release on the old files after the service has moved.
func unpinned(step api.Job) api.Job {
	data := step.Data()
	for _, v := range step.Volumes {
		holdsVolume := slices.ContainsFunc(step.Volumes, func(o api.Volume) bool { // that has to go on binding the step
			return o.Named() && strings.HasPrefix(o.Target, v.Target+"/") && !slices.Contains(step.Scratch, o.Target)
		})
		if v.OfNode() && slices.Contains(data, v.Source) && !holdsVolume {
			step.Scratch = append(slices.Clip(step.Scratch), v.Target)
		}
	}
	return step
}

// describeSteps returns the lines of a dry run about the pre_start of s.
func (d *command) describeSteps(ctx context.Context, c cli.Client, s *compose.Service) (lines []string, err error) {
	steps, err := d.dueSteps(ctx, c, s)
	for _, step := range steps {
		data, err := writtenByBoth(ctx, c, step, d.jobs[s.Job.Name])
		if err != nil {
			return nil, err
		}

		line := "run " + step.Name
		if data != "" {
			line += fmt.Sprintf(", while %s is stopped: both write to %s", s.Job.Name, data)
		}
		lines = append(lines, line)
	}
	return lines, err
}

// A preStart runs the steps of one service.
type preStart struct {
	w       *progress.Waiter
	s       *rollout
	ports   *portHandover
	old     api.Job         // the stored job of the service, or the zero value
	jobs    map[string]bool // the steps that the cluster may have, also from earlier deploys
	stopped uint64          // the generation of the service if this or an earlier deploy has stopped it, or else 0
}

// writeAfterPreStart runs the steps of s that are due, and then is [command.write]. After a failure, a service that was stopped for a step
// starts again, unless that step may still run.
func (d *command) writeAfterPreStart(ctx context.Context, cmd *cobra.Command, c cli.Client, s *rollout,
	j *progress.Job) (old map[string]bool, err error) {
	p := &preStart{w: j.Waiter, s: s, ports: &d.ports, old: d.jobs[s.Job.Name], jobs: map[string]bool{}}
	p.findEarlier(d.jobs)
	steps, err := d.dueSteps(ctx, c, &s.Service)
	if err == nil {
		if err := p.run(ctx, steps); err != nil {
			return nil, err
		}
		old, err = d.write(ctx, cmd, c, s, j)
	}
	if err != nil {
		return nil, p.giveUp(ctx, fmt.Errorf("cannot deploy %s: %w", s.Job.Name, err))
	}
	for _, name := range slices.Sorted(maps.Keys(p.jobs)) {
		removeStep(ctx, p.w, name)
	}
	return old, nil
}

// run runs the steps, one after the other, until one fails.
func (p *preStart) run(ctx context.Context, steps []api.Job) error {
	name := p.s.Job.Name
	for i, step := range steps {
		p.jobs[step.Name] = true
		if err := p.stopFor(ctx, steps[i:]); err != nil {
			return p.giveUp(ctx, err)
		}
		tell(p.w, "%s runs before %s starts", step.Name, name)
		end, err := runStep(ctx, p.w, marked(unpinned(step.Spec()), p.stopped))
		if end == stepMayRun && p.stopped != 0 {
			tell(p.w, "%s stays stopped, since %s may still write to its data. orch deploy waits for that, and goes on", name, step.Name)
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
		if job.Labels[api.LabelPreStartOf] != p.s.Job.Name {
			continue
		}
		p.jobs[name] = true
		if isStopped && job.Labels[api.LabelPreStartStops] == strconv.FormatUint(p.old.Generation, 10) {
			p.stopped = p.old.Generation
		}
	}
}

// marked returns step with the label that its service is stopped for it, and has that generation then. 0 adds no label.
func marked(step api.Job, generation uint64) api.Job {
	if generation != 0 {
		step.Labels = maps.Clone(step.Labels)
		step.Labels[api.LabelPreStartStops] = strconv.FormatUint(generation, 10)
	}
	return step
}

// stopFor stops the service if the first of the remaining steps can write to its data, and waits until its tasks have ended.
func (p *preStart) stopFor(ctx context.Context, steps []api.Job) error {
	name := p.s.Job.Name
	data, err := writtenByBoth(ctx, p.w.Service, steps[0], p.old)
	if data == "" {
		return err
	}

	reading, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	before, err := progress.StatusOf(reading, p.w.Service, name)
	if err != nil {
		return fmt.Errorf("cannot stop %s: %w", name, err)
	}
	if before.Job.Type == api.BatchJob && !slices.ContainsFunc(before.Tasks, api.Task.MayRun) {
		return nil // starting it again would begin a run
	}
	if err := checkInReach(before, steps[0].Name); err != nil {
		return err
	}
	if !before.Stopped() {
		generation := before.Job.Generation + 1
		if err := p.fetchImages(ctx, steps, generation); err != nil {
			return err
		}
		tell(p.w, "%s stops first, since %s can write to %s", name, steps[0].Name, data)
		p.stopped = generation
		writing, cancel := context.WithTimeout(context.WithoutCancel(ctx), cli.RequestTimeout) // the answer matters also after Ctrl-C
		defer cancel()
		written, err := p.w.Service.Stop(writing, name, api.WriteOptions{IfMatch: before.Job.ETag})
		if err != nil {
			return fmt.Errorf("cannot stop %s: %w", name, err)
		}
		p.s.etag = written.Job.ETag
		p.s.replaces = before.Templates()
		p.ports.noteWrite(name, before.Job.ETag, written.Job.ETag)
	}
	return p.watch().UntilGone(ctx, before)
}

// watch returns a wait for the tasks of the service that redraws nothing, since the screen belongs to the rollouts.
func (p *preStart) watch() *progress.Job {
	w := *p.w
	w.Redraw = false
	return &progress.Job{Waiter: &w, Name: p.s.Job.Name, Short: true}
}

// fetchImages has the node of the first step fetch the images of all steps and of the service, while that still serves. For each it starts
// a container whose program never runs. That takes the name and the labels of the step, so the service is never stopped without a trace.
func (p *preStart) fetchImages(ctx context.Context, steps []api.Job, generation uint64) error {
	idle := idleJob(steps[0])
	for _, slot := range slices.Backward(steps[0].Plan.Slots) {
		switch {
		case slot.Action != "create":
		case slot.Node == "":
			tell(p.w, "no node takes %s (%s)", idle.Name, slot.Reason)
			return exit.Status(exit.Waiting)
		default:
			idle.Constraints = []string{placement.OnNode(slot.Node)}
		}
	}
	fetched := map[string]bool{}
	for _, job := range append(slices.Clip(steps), p.s.Job) {
		if fetched[job.Image] {
			continue
		}
		fetched[job.Image] = true
		idle.Image, idle.Digest, idle.Pull = job.Image, job.Digest, job.Pull
		if end, err := runStep(ctx, p.w, marked(idle, generation)); err != nil && end != stepUnplaced { // the step can fetch it too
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
	name := p.s.Job.Name
	if p.stopped == 0 {
		if len(p.jobs) > 0 && p.old.Name != "" {
			tell(p.w, "%s is left as it is", name)
		}
		return why
	}
	writing, cancel := context.WithTimeout(context.WithoutCancel(ctx), cli.RequestTimeout)
	defer cancel()
	now, err := progress.StatusOf(writing, p.w.Service, name)
	if err == nil && !now.Stopped() {
		return why
	}
	if err == nil {
		_, err = p.w.Service.Restart(writing, name, api.WriteOptions{IfMatch: now.Job.ETag})
	}
	if err != nil {
		tell(p.w, "%s may still be stopped: %s. orch restart %[1]s starts it", name, err)
		return why
	}
	tell(p.w, "%s starts again", name)
	if ctx.Err() == nil {
		err := p.watch().UntilReached(ctx, nil)
		if err != nil && !errors.As(err, new(exit.Status)) { // else the wait has said why
			tell(p.w, "warning: %s", err)
		}
	}
	return why
}
