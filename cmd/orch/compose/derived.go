package compose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// Top-level jobs and the steps of pre_start have the keys of a service. [Load] derives a service from each, so that mounts, images, secrets
// and placement work for them as for any other.

// A derivation says what a derived service stands for.
type derivation struct {
	path     []string             // where the files have it
	parent   string               // the service of a step, or the job of a further schedule; else ""
	triggers *types.TriggerConfig // of a job; nil for a step
}

// isStep reports whether d is that of a step of pre_start.
func (d derivation) isStep() bool { return d.path != nil && d.triggers == nil }

// IsStep reports whether the service of that name stands for a step of pre_start.
func (p *Project) IsStep(service string) bool { return p.derived[service].isStep() }

// derive adds the derived service s to the project. It fails if the name is taken.
func (p *Project) derive(s types.ServiceConfig, d derivation) error {
	if _, taken := p.AllServices()[s.Name]; taken {
		return fmt.Errorf("%s requires the name %s, which is already in use; rename the other service or job",
			strings.Join(d.path, "."), s.Name)
	}
	if p.Services == nil {
		p.Services = types.Services{}
	}
	p.Services[s.Name] = s
	p.derived[s.Name] = d
	return nil
}

// numbered returns the name for the item of a list with index i: the name itself, and then NAME-2, NAME-3 and so on.
func numbered(name string, i int) string {
	if i == 0 {
		return name
	}
	return fmt.Sprintf("%s-%d", name, i+1)
}

// derivationAt returns the derivation of the service below which path lies, or the zero value.
func (p *Project) derivationAt(path []string) derivation {
	if len(path) < 2 || path[0] != "services" {
		return derivation{}
	}
	return p.derived[path[1]]
}

// asWritten returns where the files have the value that the loaded project has at path.
func (p *Project) asWritten(path []string) []string {
	if d := p.derivationAt(path); d.path != nil {
		return slices.Concat(d.path, path[2:])
	}
	return path
}

// repeatsParent reports whether path is in a derived service whose parent has a finding with that text, as for an inherited key.
func (m *maker) repeatsParent(path []string, text string) bool {
	parent := m.derivationAt(path).parent
	return parent != "" && slices.ContainsFunc(m.plan.Findings, func(f Finding) bool { return f.isAbout(parent) && f.Text == text })
}

// isAbout reports whether f is about the service or job of that name.
func (f Finding) isAbout(name string) bool {
	return strings.HasPrefix(f.Key+".", "services."+name+".") || strings.HasPrefix(f.Key+".", "jobs."+name+".")
}

// finishDerived gives the job of a derived service what differs from that of an ordinary one.
func (p part) finishDerived() {
	d, ok := p.derived[p.Name]
	if !ok {
		return
	}
	p.made.parent = d.parent
	p.checkNetworksDeclared()
	if d.isStep() {
		p.finishStep(d.parent)
	} else {
		p.finishJob(d.triggers)
	}
}

// checkNetworksDeclared refuses networks that the files do not declare. Compose-go does that only for services.
func (p part) checkNetworksDeclared() {
	for _, name := range sorted(p.Networks) {
		if _, declared := p.Project.Networks[name]; !declared {
			p.refuse(p.at("networks", name), "undefined network %s: add it to the top-level networks", name)
		}
	}
}
