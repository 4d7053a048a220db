package experiment

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api"
)

// defaultWithin is how long a wait may take.
const defaultWithin = time.Minute

// defaultRate is how many requests a visit sends from each node in a second.
const defaultRate = 10

func (p *parser) steps(f *File, n *yaml.Node) {
	if n.Kind != yaml.SequenceNode {
		p.fault(n, "steps: expected a list, with a dash before each step")
		return
	}
	jobs := map[string]bool{} // the jobs that run at this step
	for _, one := range n.Content {
		before := len(p.faults)
		s := p.step(follow(one))
		if s.Do == "run" {
			p.started = append(p.started, s.Job)
		}
		if len(p.faults) > before {
			jobs = nil // later faults about jobs could be wrong
			continue
		}
		if jobs != nil {
			p.jobs(one, s, f, jobs)
		}
		f.Steps = append(f.Steps, s)
	}
}

// jobs checks that a step is about a job that exists then.
func (p *parser) jobs(at *yaml.Node, s Step, f *File, jobs map[string]bool) {
	switch {
	case s.Do == "run" && jobs[s.Job]:
		p.fault(at, "run: job %s is already running; to change it, use update", s.Job)
	case s.Do == "run":
		jobs[s.Job] = true
		if slices.ContainsFunc(f.Steps, func(o Step) bool { return o.Do == "run" && (o.Image == "") != (s.Image == "") }) {
			p.fault(at, "run: cannot mix jobs with and without images in one experiment")
		}
	case s.Job != "" && !jobs[s.Job] && s.Is != "gone":
		p.fault(at, "%s: there is no job %s at this step: start it with run: {name: %s}", s.Do, s.Job, s.Job)
	case s.Do == "remove":
		delete(jobs, s.Job)
	case s.Do == "visit":
		p.markVisited(at, f, s.Job)
	}
	for _, t := range []Target{s.Target, s.To} {
		if t.job != "" && !jobs[t.job] {
			p.fault(at, "%s: %q refers to a job that is not running at this step", s.Do, t.Text)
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
	p.keys(&s, kind, value)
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
		if v := p.value(value, kind.Name+": "+name, k.Type, k.Words); v != nil {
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
		case given["job"] && !given["is"]:
			s.Is = "running"
		}
		if !given["within"] {
			s.Within = defaultWithin
		}
	}
}

// value reads a value for [Key.set], or returns nil and notes what is wrong.
func (p *parser) value(n *yaml.Node, what string, t valueType, words []string) any {
	if t == wordsType {
		return p.words(n, what)
	}
	if t == specType {
		return p.spec(n, what)
	}
	if t == victimsType && n.Kind == yaml.SequenceNode && len(n.Content) > 0 && strings.HasPrefix(n.Content[0].Value, "n") {
		p.fault(n, "%s: a list must contain node counts; write names without brackets, as in n1, n2", what)
		return nil
	}
	if t == victimsType && (n.Kind == yaml.SequenceNode || n.Tag == "!!int") {
		return Target{counts: p.counts(n, what, maxNodes)}
	}
	if t == countsType {
		if c := p.counts(n, what, maxReplicas); c != nil {
			return c
		}
		return nil
	}
	if n.Kind != yaml.ScalarNode || n.Tag == "!!null" || strings.TrimSpace(n.Value) == "" {
		p.fault(n, "%s: expected a single value", what)
		return nil
	}
	return p.scalar(n, what, t, words)
}

// scalar is [parser.value] for the types that are no lists.
func (p *parser) scalar(n *yaml.Node, what string, t valueType, words []string) any {
	switch t {
	case cpusType:
		return inRange(p, n, what, api.ParseCPUs, api.Core/100, 4*api.Core)
	case memoryType:
		return inRange(p, n, what, api.ParseBytes, 6<<20, 4<<30)
	case priorityType:
		return inRange(p, n, what, strconv.Atoi, -api.MaxPriority, api.MaxPriority)
	case countType:
		return p.count(n, what, maxNodes)
	case rateType:
		return p.count(n, what, maxRate)
	case jobType:
		if !api.ValidJobName(n.Value) {
			p.fault(n, "%s: invalid job name %.60q: use lowercase letters, digits and dashes", what, n.Value)
			return nil
		}
	case wordType:
		if !slices.Contains(words, n.Value) {
			p.fault(n, "%s: %.40q must be one of %s", what, n.Value, strings.Join(words, ", "))
			return nil
		}
	case boolType:
		b, err := strconv.ParseBool(n.Value)
		if err != nil {
			p.fault(n, "%s: %.40q is neither true nor false", what, n.Value)
			return nil
		}
		return b
	case durationType:
		d, err := api.ParseDuration(n.Value)
		if err != nil || d <= 0 || time.Duration(d) > maxDuration {
			p.fault(n, "%s: %.40q must be a duration from 1ms to 24h, such as 500ms, 30s or 2m", what, n.Value)
			return nil
		}
		return time.Duration(d)
	case targetType, victimsType:
		target, err := ParseTarget(n.Value)
		if err != nil {
			p.fault(n, "%s: %v", what, err)
			return nil
		}
		return target
	}
	return n.Value
}

// inRange reads an amount from least to most, or returns nil and notes what is wrong.
func inRange[T cmp.Ordered](p *parser, n *yaml.Node, what string, parse func(string) (T, error), least, most T) any {
	v, err := parse(n.Value)
	if err != nil || v < least || v > most {
		p.fault(n, "%s: %.40q must be from %v to %v", what, n.Value, least, most)
		return nil
	}
	return v
}

// words reads a command, given as text or as a list. Text with quotes or other shell syntax is run by sh -c.
func (p *parser) words(n *yaml.Node, what string) any {
	if n.Kind == yaml.ScalarNode && strings.ContainsAny(n.Value, `'"\$|&;<>`) {
		return []string{"sh", "-c", n.Value}
	}
	if n.Kind == yaml.ScalarNode && n.Tag != "!!null" && n.Value != "" {
		return strings.Fields(n.Value)
	}
	var words []string
	for _, one := range n.Content {
		if follow(one).Kind != yaml.ScalarNode || n.Kind != yaml.SequenceNode {
			words = nil
			break
		}
		words = append(words, follow(one).Value)
	}
	if len(words) == 0 {
		p.fault(n, "%s: expected a program and its arguments, as a string or a list", what)
		return nil
	}
	return words
}

// counts reads one number or several. It returns nil after a fault.
func (p *parser) counts(n *yaml.Node, what string, most int) []int {
	all := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode {
		all = n.Content
	}
	var counts []int
	for _, one := range all {
		c := p.count(follow(one), what, most)
		switch {
		case c == 0:
			return nil
		case slices.Contains(counts, c):
			p.fault(one, "%s: %d is given twice", what, c)
			return nil
		}
		counts = append(counts, c)
	}
	if counts == nil {
		p.fault(n, "%s: the list is empty", what)
	}
	return counts
}

// count reads a number from 1. It returns 0 after a fault.
func (p *parser) count(n *yaml.Node, what string, most int) int {
	c, err := strconv.Atoi(n.Value)
	if n.Kind != yaml.ScalarNode || err != nil || c < 1 || c > most {
		p.fault(n, "%s: %.40q must be a number from 1 to %d", what, n.Value, most)
		return 0
	}
	return c
}

// list reads one or several of the allowed words.
func (p *parser) list(n *yaml.Node, what string, allowed []string) []string {
	all := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode {
		all = n.Content
	}
	var words []string
	for _, one := range all {
		word := follow(one).Value
		switch {
		case !slices.Contains(allowed, word):
			p.fault(one, "%s: unknown value %.40q (valid values: %s)", what, word, strings.Join(allowed, ", "))
		case slices.Contains(words, word):
			p.fault(one, "%s: %s is given twice", what, word)
		default:
			words = append(words, word)
		}
	}
	if len(all) == 0 {
		p.fault(n, "%s: the list is empty (valid values: %s)", what, strings.Join(allowed, ", "))
	}
	return words
}
