package experiment

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api"
)

// Limits of an experiment.
const (
	maxNodes    = 100
	maxReplicas = 10_000
	maxRepeat   = 10_000
	maxDuration = 24 * time.Hour
	maxRate     = 200
	maxCases    = 1000
	maxUnrolled = 1000 // the steps that one loop stands for
)

// profiles are the gossip profiles that an experiment can name.
var profiles = []string{"fast", "lan"}

// topKeys are the keys at the top level of an experiment's file.
var topKeys = []string{"question", "nodes", "nat", "profile", "weights", "repeat", "steps", "measure", "expect"}

// A Fault is a mistake at one line of an experiment's file.
type Fault struct {
	File string
	Line int
	Text string
}

func (f Fault) Error() string { return fmt.Sprintf("%s:%d: %s", f.File, f.Line, f.Text) }

// A stepError is an error of [File.Check] about the step at one line.
type stepError struct {
	line int
	text string
}

func (e stepError) Error() string { return fmt.Sprintf("line %d: %s", e.line, e.text) }

// Faults are all things that are wrong in a file, in its order. There is at least one.
type Faults []Fault

func (f Faults) Error() string {
	lines := make([]string, len(f))
	for i, one := range f {
		lines[i] = one.Error()
	}
	return strings.Join(lines, "\n")
}

// Parse reads an experiment. The name is for errors, which are [Faults].
func Parse(name, text string) (File, error) {
	f := File{Text: text, Nodes: []int{3}, Profile: []string{"fast"}, Repeat: 10,
		Measure: []string{"noticed", "repaired", "task-seconds lost", "moves"}}
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
		return f, append(pastedSpaces(name, text), syntax(name, text, err))
	}
	if len(doc.Content) == 0 {
		return f, Faults{{name, 1,
			"the file is empty: expected question:, nodes: and steps:; for an example, run: orch scenario show one-dies"}}
	}

	f, faults := readCombinations(name, f, follow(doc.Content[0]))
	if len(faults) > 0 {
		slices.SortStableFunc(faults, func(a, b Fault) int { return a.Line - b.Line })
		return f, append(pastedSpaces(name, text), faults...)
	}
	return f, nil
}

// readCombinations reads a file once to find its settings with several values, and then once for each combination of them.
func readCombinations(name string, defaults File, root *yaml.Node) (File, Faults) {
	f := defaults
	first := &parser{name: name}
	first.file(&f, root)
	choices := combinations(first.settings)
	if choices == nil {
		first.fault(root, "the lists make more than %d combinations", maxCases)
		return f, first.faults
	}

	var faults Faults
	for _, choice := range choices {
		one := defaults
		p := &parser{name: name, choice: choice}
		p.file(&one, root)
		for _, fault := range p.faults {
			if !slices.Contains(faults, fault) {
				faults = append(faults, fault)
			}
		}
		f.NAT = f.NAT || one.NAT
		f.variants = append(f.variants, Case{
			Name: caseName(first.settings, choice), NAT: one.NAT, Weights: p.weights, Steps: one.Steps, listed: p.listed,
		})
	}
	if len(faults) > 0 {
		return f, faults
	}

	err := f.Check()
	if step, ok := errors.AsType[stepError](err); ok {
		return f, Faults{{name, step.line, step.text}}
	}
	if err != nil {
		first.fault(root, "%v", err)
	}
	return f, first.faults
}

// pastedSpaces points out the first non-breaking space in a file that has faults. Text from web pages has them, and no editor shows them.
func pastedSpaces(name, text string) Faults {
	before, _, found := strings.Cut(text, "\u00a0")
	if !found {
		return nil
	}
	return Faults{{name, 1 + strings.Count(before, "\n"), "the line has a non-breaking space: YAML requires plain spaces"}}
}

var yamlLine = regexp.MustCompile(`line (\d+)(?:, column \d+)?: *`)

// syntax explains an error of the YAML library.
func syntax(name, text string, err error) Fault {
	f := Fault{File: name, Line: 1, Text: strings.TrimPrefix(err.Error(), "yaml: ")}
	if m := yamlLine.FindStringSubmatchIndex(f.Text); m != nil {
		f.Line, _ = strconv.Atoi(f.Text[m[2]:m[3]])
		f.Text = f.Text[m[1]:]
	}
	for i, line := range strings.Split(text, "\n") {
		indent := line[:len(line)-len(strings.TrimLeft(line, " \t"))]
		switch {
		case strings.Contains(indent, "\t"):
			return Fault{name, i + 1, "the line begins with a tab: YAML requires spaces"}
		case strings.HasPrefix(line, "```"):
			return Fault{name, i + 1, "the line is a Markdown code fence: remove it"}
		case strings.Contains(line, ": >") && i+1 >= f.Line-1:
			return Fault{name, i + 1, `> is a special character in YAML and must be quoted, as in "> 5s"`}
		}
	}
	f.Text = "invalid YAML: " + f.Text
	return f
}

type parser struct {
	name    string
	faults  Faults
	started []string  // the jobs that the steps so far run
	listed  []Machine // the nodes that the file describes
	weights string    // as in [Case]
	inLoop  bool

	settings []setting // those read so far
	choice   []int     // the index of the value to read, for each setting; nil reads the first values
}

func (p *parser) fault(n *yaml.Node, format string, args ...any) {
	p.faults = append(p.faults, Fault{p.name, max(n.Line, 1), fmt.Sprintf(format, args...)})
}

// follow returns the YAML node that n refers to if it is an alias, and else n.
func follow(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// pairs calls each with the keys and values of a YAML mapping. A key that is not in allowed, or is there twice, is a fault.
func (p *parser) pairs(n *yaml.Node, what string, allowed []string, each func(key string, value *yaml.Node)) {
	if n.Kind != yaml.MappingNode {
		p.fault(n, "%s: expected keys with values (valid keys: %s)", what, strings.Join(allowed, ", "))
		return
	}
	seen := map[string]bool{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		switch {
		case !slices.Contains(allowed, key.Value):
			p.fault(key, "%s has an unknown key %.40q (valid keys: %s)", what, key.Value, strings.Join(allowed, ", "))
		case seen[key.Value]:
			p.fault(key, "%s has a duplicate key %s", what, key.Value)
		default:
			each(key.Value, follow(n.Content[i+1]))
		}
		seen[key.Value] = true
	}
}

func (p *parser) file(f *File, root *yaml.Node) {
	var measure, expect *yaml.Node // they name jobs, so they are read after the steps
	p.pairs(root, "an experiment", topKeys, func(key string, value *yaml.Node) {
		switch key {
		case "question":
			f.Question, _ = p.value(value, key, textType, nil).(string)
		case "nodes":
			p.nodes(f, value)
		case "nat":
			if one := p.choose(value, key, boolType, key); one != nil {
				f.NAT, _ = p.value(one, key, boolType, nil).(bool)
			}
		case "profile":
			f.Profile = p.list(value, key, profiles)
		case "weights":
			p.weights = p.chooseWeights(value)
		case "repeat":
			f.Repeat = p.count(value, key, maxRepeat)
		case "steps":
			p.steps(f, value)
		case "measure":
			measure = value
		case "expect":
			expect = value
		}
	})
	if f.Has("arrive") {
		f.Measure = []string{WaitingTime, ResponseTime, Makespan}
	}
	if measure != nil {
		f.Measure = p.list(measure, "measure", measureNames(p.started...))
		f.ListsMeasures = true
		p.requireVisit(f, measure, f.Measure...)
	} else if f.Has("visit") {
		f.Measure = append([]string{FailedRequests, SlowestRequest}, f.Measure...)
	}
	if expect != nil {
		p.expect(f, expect)
	}
	switch {
	case len(p.faults) > 0:
	case f.Question == "":
		p.fault(root, "the question is missing; add a line such as \"question: What happens when one node dies?\"")
	case len(f.Steps) == 0:
		p.fault(root, "there are no steps: add a steps: list (valid steps: %s)", strings.Join(kindNames(), ", "))
	}
}

// Check returns an error if the numbers of nodes, runs or combinations are out of range. Call it after changing them in a parsed File.
func (f File) Check() error {
	if f.Repeat < 1 || f.Repeat > maxRepeat {
		return fmt.Errorf("repeat is %d, but must be from 1 to %d", f.Repeat, maxRepeat)
	}
	for i, n := range f.Nodes {
		if n < 1 || n > maxNodes || slices.Contains(f.Nodes[:i], n) {
			return fmt.Errorf("nodes is %v, but must be distinct numbers from 1 to %d", f.Nodes, maxNodes)
		}
	}
	if f.NAT && f.Driver() == "docker" {
		return errors.New("nat: true cannot be combined with images: containers use this host's network")
	}

	cases := f.Cases()
	if n := len(cases); n < 1 || n > maxCases {
		return fmt.Errorf("the number of combinations is %d, but must be from 1 to %d", n, maxCases)
	}
	for _, c := range cases {
		if err := c.check(); err != nil {
			return err
		}
	}
	return nil
}

// check returns an error if a step asks for more than the nodes of the case can do.
func (c Case) check() error {
	if c.Nodes == 0 {
		return errors.New("the number of nodes is missing")
	}

	nodes, machines := c.Nodes, c.Machines()
	for _, s := range c.Steps {
		if s.Do == "join" {
			nodes += s.Count
		}
		if s.Target.role == "any" && s.Target.count > nodes {
			return stepError{s.Line, fmt.Sprintf("cannot %s %d nodes in a cluster of %d", s.Do, s.Target.count, nodes)}
		}

		// A whole job may depend on more than the file says about nodes, such as GPUs.
		if s.startsJobs() && s.Spec == nil {
			job := s.NewJob(Sandbox{})
			if !slices.ContainsFunc(machines, func(m Machine) bool { return m.Suits(job) }) {
				needs := strings.Join(append([]string{job.Resources.String()}, job.Constraints...), ", ")
				return stepError{s.Line,
					fmt.Sprintf("no node can run a task of %s, which needs %s; n1 has %s", s.Job, needs, machines[0].Size)}
			}
		}

		if s.Do == "arrive" {
			if err := c.checkArrivals(s); err != nil {
				return stepError{s.Line, "arrive: " + err.Error()}
			}
		}
	}
	return nil
}

// requireVisit reports a fault if one of the measures is about requests, and no step sends any.
func (p *parser) requireVisit(f *File, at *yaml.Node, measures ...string) {
	if f.Has("visit") || len(p.faults) > 0 { // a step with a fault is missing from f
		return
	}
	for _, m := range measures {
		if m == FailedRequests || m == SlowestRequest {
			p.fault(at, "the measure %q needs a step such as visit: web", m)
		}
	}
}

// expect reads the expectations.
func (p *parser) expect(f *File, n *yaml.Node) {
	if n.Kind != yaml.MappingNode {
		p.fault(n, "expect: must be a mapping, such as {repaired.p90: < 5s}")
		return
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], follow(n.Content[i+1])
		e, err := parseExpectation(key.Value, value.Value, measureNames(p.started...))
		if err != nil {
			p.fault(key, "expect: %v", err)
			continue
		}
		p.requireVisit(f, key, e.Measure)
		e.Line = key.Line
		f.Expect = append(f.Expect, e)
	}
}

var condition = regexp.MustCompile(`^(<=|>=|<|>|=) *(\S.*)$`)

func parseExpectation(key, value string, measures []string) (Expectation, error) {
	e := Expectation{Text: key + " " + value}
	measure, figure, found := strings.CutLast(key, ".")
	if !found || !slices.Contains(Figures, figure) {
		return e, fmt.Errorf("%.40q must be MEASURE.STATISTIC, such as repaired.p90 (valid statistics: %s)",
			key, strings.Join(Figures, ", "))
	}
	e.Measure, e.Figure = measure, figure
	if !slices.Contains(measures, e.Measure) {
		return e, fmt.Errorf("unknown measure %.40q (valid measures: %s)", e.Measure, strings.Join(measures, ", "))
	}
	m := condition.FindStringSubmatch(value)
	if m == nil {
		return e, fmt.Errorf(`invalid condition %.40q: must begin with <, <=, >, >= or =, as in < 5s; quote conditions that begin with >`,
			value)
	}
	e.Sign = m[1]
	if MeasureNamed(e.Measure).Unit == "s" {
		d, err := api.ParseDuration(m[2])
		e.Limit = time.Duration(d).Seconds()
		if err != nil {
			return e, fmt.Errorf("%.40q must be a duration, such as 500ms or 5s", m[2])
		}
		return e, nil
	}
	var err error
	e.Limit, err = strconv.ParseFloat(m[2], 64)
	if err != nil {
		return e, fmt.Errorf("%.40q must be a plain number, because %s has no unit", m[2], e.Measure)
	}
	return e, nil
}

// measureNames lists the measures of an experiment with these jobs.
func measureNames(jobs ...string) []string {
	names := make([]string, len(Measures))
	for i, m := range Measures {
		names[i] = m.Name
	}
	for _, job := range jobs {
		names = append(names, TasksOf+job)
	}
	return names
}

func kindNames() []string {
	names := make([]string, len(Kinds))
	for i, k := range Kinds {
		names[i] = k.Name
	}
	return names
}
