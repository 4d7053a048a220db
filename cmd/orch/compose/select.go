package compose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// Select leaves in the plan only the services of these names and those that they need. The others count as disabled,
// so that their jobs are left as they are. The jobs are the same as in a plan for all services.
func (p *Plan) Select(names []string) error {
	return p.selectWith(names, func(s, other Service) bool {
		return other.BuildsFor(s) || slices.ContainsFunc(s.After, func(a Condition) bool { return a.Service == other.Name })
	})
}

// SelectOnly is like [Plan.Select], without the services that these need. Those that build their images become Builders.
func (p *Plan) SelectOnly(names []string) error {
	return p.selectWith(names, func(_, _ Service) bool { return false })
}

// selectWith keeps the named services, those that are derived from them, and each other service that one of these needs.
func (p *Plan) selectWith(names []string, needs func(s, other Service) bool) error {
	keep := map[string]bool{}
	var add func(s Service)
	add = func(s Service) {
		keep[s.Name] = true
		for _, other := range p.Services {
			if !keep[other.Name] && (other.parent == s.Name || needs(s, other)) {
				add(other)
			}
		}
	}
	for _, name := range names {
		at := slices.IndexFunc(p.Services, func(s Service) bool { return s.Name == name && s.StepOf == "" })
		if at < 0 {
			return fmt.Errorf("no such file or service: %q (services of %s: %s)", name, p.Project,
				strings.Join(p.ServiceNames(), ", "))
		}
		add(p.Services[at])
	}
	p.Keep(keep)
	return nil
}

// Keep leaves in the plan only the services whose names are set in keep. The others count as disabled, and become Builders if
// their builds are needed.
func (p *Plan) Keep(keep map[string]bool) {
	kept := slices.DeleteFunc(slices.Clone(p.Services), func(s Service) bool { return !keep[s.Name] })
	var builders []Service
	for _, s := range buildsFor(kept, p.candidates(), Service.usesImageOf) {
		if !keep[s.Name] {
			builders = append(builders, *s)
		}
	}
	for _, s := range p.Services {
		if !keep[s.Name] {
			p.Disabled = append(p.Disabled, s.Job.Name)
			p.Findings = slices.DeleteFunc(p.Findings, func(f Finding) bool { return f.isAbout(s.Name) })
		}
	}
	p.Services, p.Builders = kept, builders
	p.dropValues()
}

// ServiceNames returns the sorted names by which the services of the plan can be selected.
func (p Plan) ServiceNames() (names []string) {
	for _, s := range p.Services {
		if s.parent == "" {
			names = append(names, s.Name)
		}
	}
	slices.Sort(names)
	return names
}

// BuildsFor reports whether the build of s makes the image of other, or one from which that is built.
func (s Service) BuildsFor(other Service) bool {
	return s.Build != nil && (s.Job.Image == other.Job.Image || other.builtFrom(s.Name))
}

// Builds returns the services and builders of the plan that have a build, each after those from whose images it is built.
func (p *Plan) Builds() []*Service {
	return buildsFor(p.Services, p.candidates(), Service.usesImageOf)
}

// DeclaredBuilds is like [Plan.Builds], without the builds that are needed only because a Dockerfile names their image. These are the
// images that docker compose build makes.
func (p *Plan) DeclaredBuilds() []*Service {
	declared := buildsFor(p.Services, p.candidates(), func(s, base Service) bool { return s.builtFrom(base.Name) })
	return slices.DeleteFunc(p.Builds(), func(s *Service) bool { return !slices.Contains(declared, s) })
}

// buildsFor returns those of all whose builds are needed for the images of services, each after the bases that it uses.
func buildsFor(services []Service, all []*Service, uses func(s, base Service) bool) (builds []*Service) {
	seen := map[string]bool{}
	var add func(s *Service)
	add = func(s *Service) {
		if seen[s.Name] {
			return
		}
		seen[s.Name] = true
		for _, base := range all {
			if base.Build != nil && uses(*s, *base) {
				add(base)
			}
		}
		builds = append(builds, s)
	}
	for _, s := range services {
		for _, builder := range all {
			if builder.BuildsFor(s) && (s.Build == nil || builder.Name == s.Name) {
				add(builder)
			}
		}
	}
	return builds
}

// candidates returns the services and the builders of the plan.
func (p *Plan) candidates() (all []*Service) {
	for _, list := range [][]Service{p.Services, p.Builders} {
		for i := range list {
			all = append(all, &list[i])
		}
	}
	return all
}

// Scale gives the named service n tasks, as if the files said so.
func (p *Project) Scale(name string, n int) error {
	s, ok := p.Services[name]
	switch {
	case !ok || p.derived[name].path != nil:
		return fmt.Errorf("project %s has no service %.80q", p.Name, name)
	case s.Deploy != nil && s.Deploy.Mode == "global":
		return fmt.Errorf("cannot scale %s: a global service runs one task on each node", name)
	}
	s.SetScale(n)
	p.Services[name] = s
	for i, h := range s.PreStart {
		if step := p.Services[stepName(name, i)]; h.PerReplica {
			step.SetScale(n)
			p.Services[step.Name] = step
		}
	}
	return nil
}

// UseImage has the named service run that image, and build none.
func (p *Project) UseImage(name, image string) {
	s := p.Services[name]
	s.Image, s.Build = image, nil
	if s.PullPolicy == types.PullPolicyBuild {
		s.PullPolicy = ""
	}
	p.Services[name] = s
}

// RestartOnlyAsWritten leaves a service that fails as it is, as docker compose does, unless the files say that it restarts or goes back.
func (p *Project) RestartOnlyAsWritten() {
	for name, s := range p.Services {
		deploy := *cmp.Or(s.Deploy, &types.DeployConfig{})
		restarts := s.Restart != "" && s.Restart != types.RestartPolicyNo || deploy.RestartPolicy != nil
		hasOwnLimit := s.Extensions[maxAttemptsKey] != nil || s.Extensions["x-orch-schedule"] != nil
		if restarts || hasOwnLimit || p.derived[name].path != nil {
			continue
		}
		update := *cmp.Or(deploy.UpdateConfig, &types.UpdateConfig{})
		update.FailureAction = cmp.Or(update.FailureAction, api.FailurePause)
		deploy.UpdateConfig = &update
		s.Restart, s.Deploy = types.RestartPolicyNo, &deploy
		p.Services[name] = s
	}
}

// builtFrom reports whether the build of s begins with the image of that service.
func (s Service) builtFrom(service string) bool {
	return s.Build != nil && slices.Contains(slices.Collect(maps.Values(s.Build.AdditionalContexts)), types.ServicePrefix+service)
}

// dropValues removes from the plan the secrets and configs that none of its services uses.
func (p *Plan) dropValues() {
	p.Values = slices.DeleteFunc(p.Values, func(v Value) bool {
		return !slices.ContainsFunc(p.Services, func(s Service) bool { return s.Job.UsesSecret(v.Name) || s.Job.HasPasswords(v.Name) })
	})
}
