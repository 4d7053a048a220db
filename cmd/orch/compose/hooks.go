package compose

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strconv"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// hooks returns the commands of post_start or pre_stop. A variable without a value gets that of the project's environment.
func (p part) hooks(list []types.ServiceHook) (out []api.Hook) {
	for _, h := range list {
		env := maps.Clone(h.Environment).Resolve(p.Project.Environment.Resolve).ToMapping()
		out = append(out, api.Hook{Command: h.Command, Env: env, User: h.User, WorkingDir: h.WorkingDir, Privileged: h.Privileged})
	}
	return out
}

// stepName returns the name of the derived service for the step with index i of the pre_start of a service.
func stepName(service string, i int) string { return numbered(service+"-pre-start", i) }

// deriveSteps adds a service for each step of pre_start. Compose-go has completed the steps with the keys of their service, except for
// its volumes.
func (p *Project) deriveSteps() error {
	for _, name := range p.ServiceNames() {
		s := p.Services[name]
		for i, h := range s.PreStart {
			step := p.stepOf(s, h)
			step.Name = stepName(name, i)
			if err := p.derive(step, derivation{path: []string{"services", name, "pre_start", strconv.Itoa(i)}, parent: name}); err != nil {
				return err
			}
		}
	}
	return nil
}

// stepOf returns the step h of the service s as a service that runs at most once, with the mounts of s and on a machine that may run s.
func (p *Project) stepOf(s types.ServiceConfig, h types.PreStartHook) types.ServiceConfig {
	step := types.ServiceConfig{ContainerSpec: h.ContainerSpec, Restart: "no", Extensions: types.Extensions{}}
	step.Deploy = &types.DeployConfig{Mode: "replicated-job"}
	if s.Deploy != nil {
		step.Deploy.Placement = s.Deploy.Placement
	}
	if h.PerReplica {
		step.SetScale(s.GetScale())
	}
	step.Image = cmp.Or(step.Image, JobName(p.Name, s.Name)) // the name of the image that is built for s
	if step.PullPolicy == types.PullPolicyBuild {
		step.PullPolicy = ""
	}
	step.MemReservation = 0 // it needs room beside the old tasks
	step.Volumes = slices.Clone(h.Volumes)
	for _, v := range s.Volumes {
		replaces := func(own types.ServiceVolumeConfig) bool { return path.Clean(own.Target) == path.Clean(v.Target) }
		if !slices.ContainsFunc(h.Volumes, replaces) {
			step.Volumes = append(step.Volumes, v)
		}
	}
	// With the labels of s, a proxy such as Traefik would send requests to the step.
	step.Labels = maps.Clone(h.Labels)
	maps.DeleteFunc(step.Labels, func(key, value string) bool { return s.Labels[key] == value })
	if scratch := s.Extensions["x-orch-scratch"]; scratch != nil {
		step.Extensions["x-orch-scratch"] = scratch
	}
	maps.Copy(step.Extensions, h.Extensions)
	return step
}

// finishStep completes the job for a step of the pre_start of a service. The names and the copies stay with that service.
func (p part) finishStep(service string) {
	s := p.Services[service]
	p.made.StepOf = service
	p.job.Labels[api.LabelPreStartOf] = JobName(p.Project.Name, service)
	p.job.Aliases = nil
	p.job.Hostname = ""
	p.job.Copies = 0
	p.made.NamesCopies = false
	p.job.Healthcheck = api.Healthcheck{Disable: true}

	sameImage := p.job.Image == cmp.Or(s.Image, JobName(p.Project.Name, service))
	if sameImage {
		p.job.Labels[api.LabelPreStartImage] = "true"
	}
	if sameImage && s.Build != nil {
		p.job.Pull = "never"
	}

	if p.job.Schedule != "" {
		p.refuse(p.at("x-orch-schedule"), "a pre_start step cannot have a schedule: define a job under jobs instead")
	}
	isGlobal := s.Deploy != nil && s.Deploy.Mode == "global"
	perReplica := p.Scale != nil
	if isGlobal && (perReplica || p.job.Writes()) {
		p.refuse(p.at(), "not supported: the step would run on one node, but a global service has tasks and data on every node; "+
			"use post_start or the entrypoint")
	}
}

// volumeOwner returns the job after which the anonymous volumes of the service are named. A step shares those of its service.
func (p part) volumeOwner() string {
	if d := p.derived[p.Name]; d.isStep() {
		return JobName(p.Project.Name, d.parent)
	}
	return p.job.Name
}
