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

// The pre_start steps are checked, placed and prepared like ordinary services of the plan. Each service then runs its steps before its job
// is written, and records that in the label [api.LabelPreStart]. Only a deploy runs the steps; failover, scaling and rollback do not.
//
// The step jobs remain in the cluster until the service is written. If a deploy is killed, they tell the next deploy what to wait for, and
// tell the nodes why the service is stopped.

// extractSteps moves the pre_start steps from the plan's list of services to p.steps. Each service inherits the prerequisites of its steps:
// their dependencies, and the obsolete jobs that must be stopped first.
func (p *plan) extractSteps() {
	p.steps = map[string][]api.Job{}
	serviceOf := map[string]string{}
	var services []compose.Service
	for _, s := range p.Services {
		// A dependency on a step becomes a dependency on the step's service.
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
		owner := &services[len(services)-1] // steps directly follow their service in the plan
		name := owner.Job.Name
		p.steps[name] = append(p.steps[name], s.Job)
		owner.After = append(owner.After, slices.DeleteFunc(s.After, func(a compose.Condition) bool { return a.Service == s.StepOf })...)
		for _, orphan := range p.stopBefore[s.Job.Name] {
			if !slices.Contains(p.stopBefore[name], orphan) {
				p.stopBefore[name] = append(p.stopBefore[name], orphan)
			}
		}

		// Carry over the record of the last run, so that the job is unchanged if no step has to run.
		if lastRun := p.stored[name].Labels[api.LabelPreStart]; lastRun != "" {
			owner.Job.Labels[api.LabelPreStart] = lastRun
		}
	}
	p.Services = services
}

// isStepOfFile reports whether the stored job is a pre_start step of a service that is still defined in the Compose files.
func (p *plan) isStepOfFile(job api.Job) bool {
	service := job.Labels[api.LabelPreStartOf]
	return p.Has(service) || slices.Contains(p.Disabled, service)
}

// dueSteps returns the pre_start steps that must run before the service's job is written, each with the result of its dry run. All steps
// run if the service is new, its tasks will be replaced, or any step has changed. Otherwise none do.
//
// If the steps must run, dueSteps also labels the service's job with their fingerprint, and pins the job to the image digest that the steps
// were planned with.
func (p *plan) dueSteps(ctx context.Context, c console.Client, s *compose.Service) (steps []api.Job, err error) {
	if len(p.steps[s.Job.Name]) == 0 {
		return nil, nil
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()

	old, exists := p.stored[s.Job.Name]
	s.KeepReservation(old)
	opts := p.writeOptions(s.Job)
	if len(p.ports.from) > 0 {
		opts.IfMatch = "" // releasing a port may have changed the job's ETag
	}

	newJob, err := p.ports.plan(ctx, c, p.withDomainsKept(s.Job), opts)
	if err != nil {
		return nil, err
	}

	// The fingerprint has two parts: a hash of the steps' specifications and a hash of their image digests.
	specs, digests := sha256.New(), sha256.New()
	pulls := false
	for _, step := range p.steps[s.Job.Name] {
		filePolicy := step.Pull
		if p.opts.Pull == PullNever {
			step.Pull = "never"
		}

		planned, err := planStep(ctx, c, step, old, newJob)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", step.Name, err)
		}
		steps = append(steps, planned)
		pulls = pulls || p.asksRegistry(step)

		fmt.Fprintln(digests, planned.Digest)
		planned.Digest, planned.Pull = "", filePolicy // the --pull flag must not affect the hash
		fmt.Fprintln(specs, planned.TemplateHash(0), planned.Replicas)
	}

	// As with services, a new image under the same name counts as a change only if the user asked for a pull.
	specPrefix := fmt.Sprintf("%.6x-", specs.Sum(nil))
	fingerprint := fmt.Sprintf("%s%.6x", specPrefix, digests.Sum(nil))
	lastRun := old.Labels[api.LabelPreStart]
	sameSteps := lastRun == fingerprint || !pulls && strings.HasPrefix(lastRun, specPrefix)
	if exists && sameSteps && newJob.TemplateHash(0) == old.TemplateHash(0) && !p.recreates(*s) {
		return nil, nil
	}

	s.Job.Labels = maps.Clone(s.Job.Labels) // the plan shares them with other rollouts
	s.Job.Labels[api.LabelPreStart] = fingerprint
	s.Job.Digest = newJob.Digest
	return steps, nil
}

// planStep does a dry run of a pre_start step, given the stored and the new job of its service. A step that uses the service's image gets
// the same digest, and a step that shares the service's data directories is placed on their node.
func planStep(ctx context.Context, c console.Client, step, oldService, newService api.Job) (api.Job, error) {
	sameImage := step.Image == newService.Image
	step.Digest = ""
	if sameImage {
		step.Digest = newService.Digest
	}
	if err := pinStepToData(ctx, c, &step, oldService); err != nil {
		return step, err
	}
	return c.Plan(ctx, step, false, api.WriteOptions{KeepDigest: sameImage})
}

// pinStepToData pins a pre_start step to the node that holds the service's data, if the step bind-mounts any of that data. A named volume
// would attract the step automatically, but a directory ties only the job that wrote it to its node.
func pinStepToData(ctx context.Context, c console.Client, step *api.Job, service api.Job) error {
	isServiceData := func(v api.Volume) bool { return v.OfNode() && slices.Contains(service.Data(), v.Source) }
	if service.Type == api.GlobalJob || !slices.ContainsFunc(step.Volumes, isServiceData) {
		return nil
	}

	t, err := c.Task(ctx, api.TaskID{Job: service.Name}.Slot())
	if err != nil && api.CodeOf(err) != api.TaskNotFound {
		return err
	}
	if t.Home != "" {
		step.Constraints = []string{placement.OnNode(t.Home)}
	}
	return nil
}

// withoutDirectoryPins returns the step with its bind-mounted data directories marked as scratch, so that they do not tie the step to a
// node. Such a tie would outlive the step. If the service later moved, the next release's step would still run on the old files.
func withoutDirectoryPins(step api.Job) api.Job {
	data := step.Data()
	for _, v := range step.Volumes {
		// Scratch applies to everything below a path. Skip a directory with a named volume mounted inside it, because that volume must
		// still determine the step's node.
		holdsVolume := slices.ContainsFunc(step.Volumes, func(o api.Volume) bool {
			return o.Named() && strings.HasPrefix(o.Target, v.Target+"/") && !slices.Contains(step.Scratch, o.Target)
		})
		if v.OfNode() && slices.Contains(data, v.Source) && !holdsVolume {
			step.Scratch = append(slices.Clip(step.Scratch), v.Target)
		}
	}
	return step
}

// writtenByBoth returns a volume or directory that both a pre_start step and its deployed service write to, and that allows only one writer
// at a time. It returns "" if there is none.
func writtenByBoth(ctx context.Context, c api.Service, step, service api.Job) (string, error) {
	if data := step.BothWrite(service); data != "" || service.Name == "" || service.Type == api.GlobalJob {
		return data, nil
	}

	// Volumes declared by the image are not part of the job's specification, so look them up in the service's first task.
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
