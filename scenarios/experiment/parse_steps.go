package experiment

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api"
)

// defaultWithin is how long a wait may take.
const defaultWithin = time.Minute

// defaultRate is how many requests a visit sends from each node in a second.
const defaultRate = 10

// steps reads the steps of the file, and checks each against those before it.
func (p *parser) steps(f *File, n *yaml.Node) {
	before := len(p.faults)
	steps := p.stepList(n, "steps")
	if len(p.faults) > before { // faults about jobs could be wrong
		return
	}

	jobs := map[string]Step{} // the jobs that exist at this step, with the steps that started them
	control := false          // an earlier step applies to no node
	for _, s := range steps {
		if s.Do == "wait" && s.Job != "" && s.Is == "" {
			s.Is = "running"
			if jobs[s.Job].Do == "arrive" {
				s.Is = "complete"
			}
		}
		if s.Target.role == "down" {
			s.Target.optional = control
		}
		control = control || s.Target.optional

		at := &yaml.Node{Line: s.Line}
		if s.startsJobs() {
			p.addJob(at, s, f, jobs)
		} else {
			p.useJob(at, s, f, jobs)
		}
		f.Steps = append(f.Steps, s)
	}

	// A run that ended during the arrivals would count the last jobs as never completed.
	for _, s := range steps {
		if s.Do == "arrive" && !slices.ContainsFunc(steps, func(o Step) bool { return o.Do == "wait" && o.Job == s.Job }) {
			f.Steps = append(f.Steps, Step{Line: s.Line, Do: "wait", Job: s.Job, Is: "complete", Within: defaultWithin + s.Duration})
		}
	}
}

// stepList reads a list of steps, and unrolls its loops.
func (p *parser) stepList(n *yaml.Node, what string) []Step {
	if n.Kind != yaml.SequenceNode {
		p.fault(n, "%s: expected a list, with a dash before each step", what)
		return nil
	}

	var steps []Step
	for _, one := range items(n) {
		s := p.step(one)
		if s.Do == "run" {
			p.started = append(p.started, s.Job)
		}

		switch {
		case s.Do != "loop":
			steps = append(steps, s)
		case s.Count*len(s.body) > maxUnrolled:
			p.fault(one, "loop: it makes %d steps, but the limit is %d", s.Count*len(s.body), maxUnrolled)
		default:
			steps = append(steps, slices.Repeat(s.body, s.Count)...)
		}
	}
	return steps
}

// loopBody reads the steps of a loop.
func (p *parser) loopBody(n *yaml.Node, what string) []Step {
	if p.inLoop {
		p.fault(n, "%s: a loop cannot contain another loop", what)
		return nil
	}
	p.inLoop = true
	defer func() { p.inLoop = false }()
	return p.stepList(n, what)
}

// addJob checks that the jobs of a run or arrive step go together with the earlier ones, and adds the step to jobs.
func (p *parser) addJob(at *yaml.Node, s Step, f *File, jobs map[string]Step) {
	takesNameOf := func(a, b Step) bool { return a.Do == "arrive" && (a.Job == b.Job || IsArrivalOf(b.Job, a.Job)) }
	switch {
	case slices.ContainsFunc(f.Steps, func(o Step) bool { return takesNameOf(o, s) || takesNameOf(s, o) }):
		p.fault(at, "%s: the name %s conflicts with an earlier step: arrive uses NAME, NAME-1, NAME-2 and so on", s.Do, s.Job)
	case jobs[s.Job].startsJobs():
		p.fault(at, "run: job %s is already running; to change it, use update", s.Job)
	case slices.ContainsFunc(f.Steps, func(o Step) bool { return o.startsJobs() && (o.Image == "") != (s.Image == "") }):
		p.fault(at, "%s: cannot mix jobs with and without images in one experiment", s.Do)
	}
	jobs[s.Job] = s
}

// useJob checks that a step is about a job that exists then, and to which it applies.
func (p *parser) useJob(at *yaml.Node, s Step, f *File, jobs map[string]Step) {
	origin, exists := jobs[s.Job]
	switch {
	case s.Job != "" && !exists && s.Is != "gone":
		p.fault(at, "%s: there is no job %s at this step: start it with run: {name: %s}", s.Do, s.Job, s.Job)
	case origin.Do == "arrive" && s.Is != "complete":
		p.fault(at, "%s: %s stands for many arriving jobs, and supports only wait: {job: %s, is: complete}", s.Do, s.Job, s.Job)
	case s.Is == "complete" && origin.NewJob(Sandbox{}).Type != api.BatchJob:
		p.fault(at, "wait: %s is not a batch job, so it never completes: give it a duration, or type: batch", s.Job)
	case s.Do == "remove":
		delete(jobs, s.Job)
	case s.Do == "visit":
		p.markVisited(at, f, s.Job)
	}

	for _, t := range []Target{s.Target, s.To} {
		switch {
		case t.job != "" && !jobs[t.job].startsJobs():
			p.fault(at, "%s: %q refers to a job that is not running at this step", s.Do, t.Text)
		case t.role == "coordinator" && jobs[t.job].Do == "arrive":
			p.fault(at, "%s: each arriving job of %s has its own coordinator: use another node selector", s.Do, t.job)
		}
	}
}

// step reads one step: a kind with its keys, with a plain value, or alone.
func (p *parser) step(n *yaml.Node) Step {
	s := Step{Line: n.Line}
	name, value := n, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", Line: n.Line}
	switch {
	case n.Kind == yaml.MappingNode && len(n.Content) == 2:
		name, value = n.Content[0], follow(n.Content[1])
	case n.Kind == yaml.MappingNode && len(n.Content) > 2:
		p.fault(n.Content[2], "a step must have exactly one action: add a dash before %.40q, or put it in braces after %s",
			n.Content[2].Value, n.Content[0].Value)
		return s
	}
	i := slices.IndexFunc(Kinds, func(k Kind) bool { return k.Name == name.Value })
	if i < 0 {
		p.fault(name, "unknown step %.40q (valid steps: %s)", name.Value, strings.Join(kindNames(), ", "))
		return s
	}
	kind := Kinds[i]
	s.Do = kind.Name
	earlier := len(p.settings)
	p.keys(&s, kind, value)
	nameSettings(p.settings[earlier:], s)
	return s
}

func (p *parser) keys(s *Step, kind Kind, value *yaml.Node) {
	names, given := make([]string, len(kind.Keys)), map[string]bool{}
	for i, k := range kind.Keys {
		names[i] = k.Name
	}
	take := func(name string, value *yaml.Node) {
		k := kind.Keys[slices.Index(names, name)]
		given[name] = true

		what := kind.Name + ": " + name
		if name == kind.Short {
			name = kind.Name
		}
		value = p.choose(value, what, k.Type, cmp.Or(k.caseName, name))
		if value == nil {
			return
		}
		if v := p.value(value, what, k.Type, k.Words); v != nil {
			k.set(s, v)
		}
	}
	before := len(p.faults)
	null := value.Tag == "!!null"
	switch {
	case value.Kind == yaml.MappingNode && len(names) > 0:
		p.pairs(value, kind.Name, names, take)
	case null && (len(names) == 0 || kind.Short == ""):
	case len(names) == 0:
		p.fault(value, "%s: this step takes no value: write only %s", kind.Name, kind.Name)
	case kind.Short == "":
		p.fault(value, "%s: expected %s: {%s: ...} (valid keys: %s)", kind.Name, kind.Name, names[0], strings.Join(names, ", "))
	case !null:
		take(kind.Short, value)
	}
	if len(p.faults) > before {
		return
	}
	for _, k := range kind.Keys {
		if k.Needed && !given[k.Name] {
			p.fault(value, "%s: %s is missing (%s)", kind.Name, k.Name, k.About)
		}
	}
	p.complete(s, value, given)
}

// complete sets what a step leaves out, and refuses what does not go together.
func (p *parser) complete(s *Step, at *yaml.Node, given map[string]bool) {
	switch s.Do {
	case "run":
		p.completeRun(s, at, given)
	case "arrive":
		p.completeRun(s, at, given)
		p.checkArrive(*s, at, given)
	case "visit":
		s.Rate = cmp.Or(s.Rate, defaultRate)
	case "cut":
		if !given["to"] {
			s.To, _ = ParseTarget("the rest")
		}
		if s.Target.InTurn || s.To.InTurn {
			p.fault(at, "cut: \"in turn\" is not supported; all selected nodes are cut off at once")
		}
	case "wait":
		switch {
		case given["for"] && len(given) > 1:
			p.fault(at, "wait: \"for\" is a fixed pause and cannot be combined with %s; to set a timeout, use \"within\"",
				"\"job\", \"is\" or \"within\"")
		case !given["for"] && !given["job"]:
			p.fault(at, "wait: \"job\" or \"for\" is required, as in wait: {job: web, is: running}")
		}
		if !given["within"] {
			s.Within = defaultWithin
		}
	}
}
