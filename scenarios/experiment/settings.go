package experiment

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Any setting may list several values. The parser reads a file once for each combination, and sees one value of each list at a time.
// Every combination thus passes the same checks as a file without lists.

// A setting is a key of the file that lists several values.
type setting struct {
	name   string   // in the names of cases, such as "cpus"
	owner  string   // tells it from other settings of that name; "" if the name must stay as it is
	values []string // as they appear in the names of cases
}

// choose returns the value of n for the combination that is being read. That is n itself, unless n lists several values of type t. It
// returns nil after a fault.
func (p *parser) choose(n *yaml.Node, what string, t valueType, name string) *yaml.Node {
	if n.Kind != yaml.SequenceNode || !t.varies() {
		return n
	}
	if len(n.Content) == 0 {
		p.fault(n, "%s: the list is empty", what)
		return nil
	}
	if t.isList() && follow(n.Content[0]).Kind != yaml.SequenceNode {
		return n
	}

	var values []string
	for _, one := range n.Content {
		value := caseValue(follow(one))
		if slices.Contains(values, value) {
			p.fault(one, "%s: %.40s is given twice", what, value)
			return nil
		}
		values = append(values, value)
	}

	// [n1, n2] could mean both nodes as well as a case for each.
	if t == targetType && !slices.ContainsFunc(values, func(v string) bool { return !nodeNames.MatchString(v) }) {
		p.fault(n, "%s: a list must contain node counts or selectors; write names without brackets, as in n1, n2", what)
		return nil
	}

	chosen := 0
	if i := len(p.settings); i < len(p.choice) && p.choice[i] < len(values) {
		chosen = p.choice[i]
	}
	p.settings = append(p.settings, setting{name: name, owner: fmt.Sprintf("line%d", n.Line), values: values})
	return follow(n.Content[chosen])
}

// caseValue returns a value as one word, for the name of a case.
func caseValue(n *yaml.Node) string {
	if number, err := strconv.Atoi(n.Value); err == nil {
		return strconv.Itoa(number)
	}
	words := strings.Fields(n.Value)
	for _, part := range n.Content {
		words = append(words, strings.Fields(follow(part).Value)...)
	}
	return strings.Join(words, "_")
}

// nameSettings completes the names of a step's settings. Results are stored under the names of their cases, so those of replicas and of
// dead nodes must not change.
func nameSettings(settings []setting, s Step) {
	for i := range settings {
		one := &settings[i]
		switch {
		case one.name == replicasKey.Name:
			one.name, one.owner = s.Job, ""
		case one.name == victimsKey.caseName:
			one.owner = ""
		case s.startsJobs():
			one.owner = s.Job
		}
	}
}

// combinations returns each way to choose one value of each setting, as indexes. The last setting changes fastest. It returns nil if there
// are more than maxCases.
func combinations(settings []setting) [][]int {
	all := [][]int{nil}
	for _, s := range settings {
		if len(all)*len(s.values) > maxCases {
			return nil
		}
		var longer [][]int
		for _, choice := range all {
			for i := range s.values {
				longer = append(longer, append(slices.Clone(choice), i))
			}
		}
		all = longer
	}
	return all
}

// caseName returns the name of a combination, such as "load=80% dead=1".
func caseName(settings []setting, choice []int) string {
	uses := map[string]int{}
	for _, s := range settings {
		uses[s.name]++
	}

	var words []string
	for i, s := range settings {
		if uses[s.name] > 1 && s.owner != "" {
			s.name = s.owner + "." + s.name
		}
		if len(s.values) > 1 {
			words = append(words, s.name+"="+s.values[choice[i]])
		}
	}
	return strings.Join(words, " ")
}
