package experiment

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/jobfile"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/yamltext"
)

// spec decodes a whole job as the API does. It returns nil after a fault.
func (p *parser) spec(n *yaml.Node, what string) any {
	file, err := jobfile.Convert(n)
	if fault, ok := errors.AsType[*yamltext.Error](err); ok {
		p.fault(&yaml.Node{Line: fault.Line}, "%s: %s", what, fault.Text)
		return nil
	}

	job := api.NewJob()
	if err := rest.DecodeJob(file.JSON, &job); err != nil {
		p.jobFaults(n, what, err)
		return nil
	}
	return &job
}

// jobFaults reports err, with one fault for each field that it names, at its line if the field is below at.
func (p *parser) jobFaults(at *yaml.Node, what string, err error) {
	invalid, ok := errors.AsType[*api.Error](err)
	if !ok || len(invalid.Fields) == 0 {
		p.fault(at, "%s: %v", what, err)
		return
	}
	for _, field := range invalid.Fields {
		p.fault(jobfile.Find(at, field.Pointer), "%s: %s: %s", what, strings.TrimPrefix(field.Pointer, "#/"), field.Detail)
	}
}

// completeRun fills in the defaults of a run or arrive step, and validates its job.
func (p *parser) completeRun(s *Step, at *yaml.Node, given map[string]bool) {
	replicas := 1
	if s.Spec != nil {
		s.Job = cmp.Or(s.Job, s.Spec.Name)
		s.Image = s.Spec.Image
		replicas = s.Spec.Replicas
	}
	if !given["replicas"] {
		s.Replicas = replicas
	}

	if s.Duration > 0 || s.Do == "arrive" {
		global := s.Spec != nil && s.Spec.Type == api.GlobalJob
		if global || cmp.Or(s.Type, api.BatchJob) != api.BatchJob {
			p.fault(at, "%s: only batch jobs can arrive or have a duration: remove type", s.Do)
		}
		s.Type = api.BatchJob
	}

	switch {
	case s.Job == "":
		p.fault(at, "%s: name is missing (name of the job)", s.Do)
	case s.Pull != "" && s.Image == "":
		p.fault(at, "%s: pull needs an image", s.Do)
	case s.Type == api.BatchJob && s.Duration == 0 && lacksCommand(s.declaredJob()):
		p.fault(at, "%s: the tasks would never complete: add a duration, such as duration: 5s, or a command", s.Do)
	default:
		p.checkJob(*s, at, given)
	}
}

// checkJob reports what is wrong with the job of a step.
func (p *parser) checkJob(s Step, at *yaml.Node, given map[string]bool) {
	what := s.Do
	if s.Spec != nil {
		what += ": spec"
		for _, key := range jobKeys {
			if given[key.Name] && !slices.Contains([]string{"spec", "name", "replicas", "duration"}, key.Name) {
				p.fault(at, "%s: %s cannot be combined with spec: set it inside spec", s.Do, key.Name)
				return
			}
		}
	}

	job := s.NewJob(Sandbox{})
	if err := cmp.Or(job.Validate(), checkSupported(job)); err != nil {
		p.jobFaults(&yaml.Node{Line: at.Line}, what, err) // the keys of a step are not the fields of a job
	}
}

// checkArrive reports the keys of an arrive step that are missing, or that exclude each other.
func (p *parser) checkArrive(s Step, at *yaml.Node, given map[string]bool) {
	switch {
	case given["rate"] == given["load"]:
		p.fault(at, "arrive: exactly one of rate and load is required, as in rate: 2/s or load: 80%%")
	case given["for"] == given["jobs"]:
		p.fault(at, "arrive: exactly one of for and jobs is required, as in for: 1m or jobs: 100")
	case given["load"] && s.Duration == 0:
		p.fault(at, "arrive: load needs the duration of the tasks, as in duration: 5s")
	case given["load"] && s.Spec == nil && s.Size == api.Resources{}: // hundreds of tasks of the default size fit on a node
		p.fault(at, "arrive: load needs the size of the tasks, as in cpus: 1")
	case s.Job != "" && !api.ValidJobName(arrivalName(s.Job, maxReplicas)):
		p.fault(at, "arrive: the name %s is too long to add a number to it", s.Job)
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
