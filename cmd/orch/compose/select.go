package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// Select leaves in the plan only the services of these names and those that they need. The others count as disabled,
// so that their jobs are left as they are. The jobs are the same as in a plan for all services.
func (p *Plan) Select(names []string) error {
	keep := map[string]bool{}
	var add func(name string)
	add = func(name string) {
		at := slices.IndexFunc(p.Services, func(s Service) bool { return s.Name == name })
		if at < 0 || keep[name] {
			return
		}
		keep[name] = true
		s := p.Services[at]
		for _, after := range s.After {
			add(after.Service)
		}
		for _, other := range p.Services {
			if other.Build != nil && (other.Job.Image == s.Job.Image || s.builtFrom(other.Name)) {
				add(other.Name)
			}
		}
	}
	for _, name := range names {
		if !slices.ContainsFunc(p.Services, func(s Service) bool { return s.Name == name }) {
			return fmt.Errorf("there is no file %q, and %s has no service of that name: it has %s", name, p.Project,
				strings.Join(p.serviceNames(), ", "))
		}
		add(name)
	}
	for _, s := range p.Services {
		if !keep[s.Name] {
			p.Disabled = append(p.Disabled, s.Job.Name)
			p.Findings = slices.DeleteFunc(p.Findings, func(f Finding) bool { return strings.HasPrefix(f.Key+".", "services."+s.Name+".") })
		}
	}
	p.Services = slices.DeleteFunc(p.Services, func(s Service) bool { return !keep[s.Name] })
	p.dropValues()
	return nil
}

func (p *Plan) serviceNames() (names []string) {
	for _, s := range p.Services {
		names = append(names, s.Name)
	}
	slices.Sort(names)
	return names
}

// builtFrom reports whether the build of s begins with the image of that service.
func (s Service) builtFrom(service string) bool {
	return s.Build != nil && slices.Contains(slices.Collect(maps.Values(s.Build.AdditionalContexts)), types.ServicePrefix+service)
}

// dropValues removes from the plan the secrets and configs that none of its services uses.
func (p *Plan) dropValues() {
	p.Values = slices.DeleteFunc(p.Values, func(v Value) bool {
		return !slices.ContainsFunc(p.Services, func(s Service) bool { return s.Job.UsesSecret(v.Name) })
	})
}
