package deploy

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
)

// The steps of pre_start are checked, placed and prepared as services of the plan. Then each service runs its own before it is written,
// and notes that in the label [api.LabelPreStart]. So nothing but a deploy runs them: no failover, scaling or rollback does.
//
// The jobs of the steps stay until the service is written. After a deploy that was killed, they tell the next one what to wait for, and
// the nodes why the service is stopped.

// takeSteps moves the steps of pre_start from the plan to p.steps. What a step has to wait for, its service does.
func (p *plan) takeSteps() {
	p.steps = map[string][]api.Job{}
	serviceOf := map[string]string{}
	var services []compose.Service
	for _, s := range p.Services {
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
		p.steps[name] = append(p.steps[name], s.Job)
		owner.After = append(owner.After, slices.DeleteFunc(s.After, func(a compose.Condition) bool { return a.Service == s.StepOf })...)
		for _, orphan := range p.stopBefore[s.Job.Name] {
			if !slices.Contains(p.stopBefore[name], orphan) {
				p.stopBefore[name] = append(p.stopBefore[name], orphan)
			}
		}

		if lastRun := p.stored[name].Labels[api.LabelPreStart]; lastRun != "" {
			owner.Job.Labels[api.LabelPreStart] = lastRun
		}
	}
	p.Services = services
}

// isStepOfFile reports whether the stored job is a step of a service that the Compose files have.
func (p *plan) isStepOfFile(job api.Job) bool {
	service := job.Labels[api.LabelPreStartOf]
	return p.Has(service) || slices.Contains(p.Disabled, service)
}

// dueSteps returns the steps that have to run before s is written, each with the result of its dry run. That is all of them if s is new,
// its tasks are replaced or a step has changed, and else none. If there are any, s gets their label, and the digest that they run.
func (p *plan) dueSteps(ctx context.Context, c console.Client, s *compose.Service) (steps []api.Job, err error) {
	if len(p.steps[s.Job.Name]) == 0 {
		return nil, nil
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()

	old, exists := p.stored[s.Job.Name]
	s.KeepReservation(old)
	o := p.writeOptions(s.Job)
	if len(p.ports.from) > 0 {
		o.IfMatch = "" // it may have given up a port meanwhile
	}

	next, err := p.ports.plan(ctx, c, p.withDomainsKept(s.Job), o)
	if err != nil {
		return nil, err
	}

	specs, digests := sha256.New(), sha256.New()
	pulls := false
	for _, step := range p.steps[s.Job.Name] {
		filePolicy := step.Pull
		if p.opts.Pull == PullNever {
			step.Pull = "never"
		}

		planned, err := planStep(ctx, c, step, old, next)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", step.Name, err)
		}
		steps = append(steps, planned)
		pulls = pulls || p.asksRegistry(step)

		fmt.Fprintln(digests, planned.Digest)
		planned.Digest, planned.Pull = "", filePolicy // a flag changes no step
		fmt.Fprintln(specs, planned.TemplateHash(0), planned.Replicas)
	}

	// As for a service, a new image under the same name counts only if the user asks for that.
	ofSpecs := fmt.Sprintf("%.6x-", specs.Sum(nil))
	label := fmt.Sprintf("%s%.6x", ofSpecs, digests.Sum(nil))
	lastRun := old.Labels[api.LabelPreStart]
	sameSteps := lastRun == label || !pulls && strings.HasPrefix(lastRun, ofSpecs)
	if exists && sameSteps && next.TemplateHash(0) == old.TemplateHash(0) && !p.recreates(*s) {
		return nil, nil
	}

	s.Job.Labels = maps.Clone(s.Job.Labels) // the plan shares them with other rollouts
	s.Job.Labels[api.LabelPreStart] = label
	s.Job.Digest = next.Digest
	return steps, nil
}

// planStep returns the result of a dry run of a step of the service that is stored as old, and is to become next.
func planStep(ctx context.Context, c console.Client, step, old, next api.Job) (api.Job, error) {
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
func followData(ctx context.Context, c console.Client, step *api.Job, old api.Job) error {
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

// withoutDirectoryPins returns step with its directories as scratch, so that only its constraints choose the node. A pin would
// outlive the step, and keep the next release's step on the old files after the service has moved.
func withoutDirectoryPins(step api.Job) api.Job {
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

// writtenByBoth returns a volume or directory to which both step and the stored job of its service write, and which must have one writer
// at a time. It returns "" if there is none.
func writtenByBoth(ctx context.Context, c api.Service, step, service api.Job) (string, error) {
	if data := step.BothWrite(service); data != "" || service.Name == "" || service.Type == api.GlobalJob {
		return data, nil
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	t, err := c.Task(ctx, api.TaskID{Job: service.Name}.Slot())
	if err != nil && api.CodeOf(err) != api.TaskNotFound {
		return "", fmt.Errorf("cannot determine which volumes %s has: %w", service.Name, err)
	}

	for _, s := range t.Storage {
		if s.Declared && !s.ReadOnly && step.Keeps(s) {
			return s.Path, nil
		}
	}
	return "", nil
}
