package experiment

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
)

// spec decodes a whole job as the API does. It returns nil after a fault.
func (p *parser) spec(n *yaml.Node, what string) any {
	if n.Kind != yaml.MappingNode {
		p.fault(n, "%s: expected the fields of a job, such as {name: web, image: nginx}", what)
		return nil
	}

	var fields map[string]any
	if err := n.Decode(&fields); err != nil {
		p.fault(n, "%s: %v", what, err)
		return nil
	}
	body, err := json.Marshal(fields)
	if err != nil {
		p.fault(n, "%s: all keys must be strings, and all numbers finite", what)
		return nil
	}

	job := api.NewJob()
	if err := rest.DecodeJob(body, &job); err != nil {
		p.specFaults(n, err)
		return nil
	}
	return &job
}

// specFaults reports err, with one fault for each field that it names.
func (p *parser) specFaults(at *yaml.Node, err error) {
	invalid, ok := errors.AsType[*api.Error](err)
	if !ok || len(invalid.Fields) == 0 {
		p.fault(at, "run: spec: %v", err)
		return
	}
	for _, field := range invalid.Fields {
		p.fault(at, "run: spec: %s: %s", strings.TrimPrefix(field.Pointer, "#/"), field.Detail)
	}
}

// completeRun fills in the defaults of a run step, and validates its job.
func (p *parser) completeRun(s *Step, at *yaml.Node, given map[string]bool) {
	replicas := 1
	if s.Spec != nil {
		s.Job = cmp.Or(s.Job, s.Spec.Name)
		s.Image = s.Spec.Image
		replicas = s.Spec.Replicas
	}
	if !given["replicas"] {
		s.Replicas = []int{replicas}
	}

	switch {
	case s.Job == "":
		p.fault(at, "run: name is missing (name of the job)")
	case s.Spec != nil:
		p.checkSpec(*s, at, given)
	case s.Pull != "" && s.Image == "":
		p.fault(at, "run: pull needs an image")
	}
}

// checkSpec reports what is wrong with a run step that has a whole job.
func (p *parser) checkSpec(s Step, at *yaml.Node, given map[string]bool) {
	for _, key := range slices.Sorted(maps.Keys(given)) {
		if key != "spec" && key != "name" && key != "replicas" {
			p.fault(at, "run: %s cannot be combined with spec: set it inside spec", key)
			return
		}
	}

	job := s.NewJob(Sandbox{})
	if err := cmp.Or(job.Validate(), checkSupported(job)); err != nil {
		p.specFaults(at, err)
	}
}

// markVisited marks the latest run step of a job as visited, and checks that requests can reach the job.
func (p *parser) markVisited(at *yaml.Node, f *File, name string) {
	for i, s := range slices.Backward(f.Steps) {
		if s.Do != "run" || s.Job != name {
			continue
		}

		f.Steps[i].Visited = true
		if _, ok := EndpointOf(f.Steps[i].NewJob(Sandbox{})); !ok {
			p.fault(at, "visit: the port of %s is unknown: give it ports or domains in spec, or omit its command to use orch's web server", name)
		}
		return
	}
}
