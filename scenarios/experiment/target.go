package experiment

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A Target names nodes by what they do. [Target.Pick] finds them when a step begins.
type Target struct {
	Text   string // as written; "" is none
	InTurn bool   // one node after the other, each when all jobs run again
	role   string
	job    string
	count  int // of nodes; for a share, the percentage
	names  []string

	optional bool // it may match no node, as in a control without faults
}

// anyNodes returns the target that draws count nodes at random.
func anyNodes(count int) Target {
	return Target{Text: "any " + strconv.Itoa(count), role: "any", count: count, optional: count == 0}
}

// A View is what is known about a cluster when a step begins.
type View struct {
	Up          []string            // nodes that are neither down nor frozen, in the order in which they were added
	Down        []string            // the others
	Asked       string              // the node that takes the requests
	Coordinator func(string) string // returns the coordinator of a job; "" if it has none
	Relay       func() string       // returns a node that is up and relays between two others; "" if there is none
	Tasks       func(job, node string) int
}

// Selectors show each way to name nodes, with its meaning.
var Selectors = []struct{ Example, About string }{
	{"n2", "the node with that name"},
	{"n2, n3", "several nodes by name"},
	{"the node that was asked", "the first node that is up, which receives the scenario's API requests"},
	{"the coordinator of web", "the node that places the job's tasks"},
	{"the node with most tasks of web", "of several such nodes, the first"},
	{"the node with fewest tasks of web", "of several such nodes, the first; it may have no task"},
	{"a relay", "a node that connects two others; requires nat: true"},
	{"0", "no node, as a control without the fault"},
	{"2", "two random nodes, not the node n2"},
	{"any", "one random node, which may have no task"},
	{"any two", "two random nodes"},
	{"30%", "that share of the nodes that are up, at random; rounded down, but at least one node unless it is 0%"},
	{"half", "half of the nodes that are up, at random; rounded down"},
	{"all", "all nodes that are up"},
	{"all but one", "all nodes that are up, except for a random one"},
	{"the rest", "in a cut, the nodes that are up and not on the other side"},
	{"all that are down", "the nodes that were killed, unplugged or frozen"},
	{"all but one, in turn", "with any selector: one node after the other, each when all jobs run again"},
}

func selectorExamples() (examples []string) {
	for _, s := range Selectors {
		examples = append(examples, s.Example)
	}
	return examples
}

const (
	jobName = `([a-z0-9](?:[a-z0-9-]*[a-z0-9])?)`
	numbers = `(one|two|three|four|five|six|seven|eight|nine|\d{1,3})`
)

var nodeNames = regexp.MustCompile(`^n\d+(?:, *n\d+)*$`)

// roles are the ways to name nodes. The first group is a job or a number.
var roles = []struct {
	role string
	text *regexp.Regexp
}{
	{"names", nodeNames},
	{"asked", regexp.MustCompile(`^the node that was asked$`)},
	{"coordinator", regexp.MustCompile(`^the coordinator of ` + jobName + `$`)},
	{"most", regexp.MustCompile(`^the node with most tasks of ` + jobName + `$`)},
	{"fewest", regexp.MustCompile(`^the node with fewest tasks of ` + jobName + `$`)},
	{"relay", regexp.MustCompile(`^a relay$`)},
	{"any", regexp.MustCompile(`^any(?: ` + numbers + `)?$`)},
	{"share", regexp.MustCompile(`^(100|\d{1,2}) ?%$`)},
	{"half", regexp.MustCompile(`^half$`)},
	{"all", regexp.MustCompile(`^all$`)},
	{"all but", regexp.MustCompile(`^all but ` + numbers + `$`)},
	{"rest", regexp.MustCompile(`^the rest$`)},
	{"down", regexp.MustCompile(`^all that are down$`)},
}

const inTurn = ", in turn"

// ParseTarget reads a phrase that names nodes, such as "any two". See [Selectors].
func ParseTarget(s string) (Target, error) {
	if count, err := strconv.Atoi(s); err == nil && count >= 0 {
		return anyNodes(count), nil
	}

	t := Target{Text: strings.Join(strings.Fields(s), " ")}
	text, turn := strings.CutSuffix(t.Text, inTurn)
	t.InTurn = turn
	for _, r := range roles {
		m := r.text.FindStringSubmatch(text)
		if m == nil {
			continue
		}
		t.role, t.count = r.role, 1
		switch {
		case r.role == "names":
			t.names = strings.Split(strings.ReplaceAll(text, " ", ""), ",")
		case len(m) > 1 && (r.role == "any" || r.role == "share" || r.role == "all but"):
			t.count = number(m[1])
			t.optional = r.role != "all but" && t.count == 0
		case len(m) > 1:
			t.job = m[1]
		}
		return t, nil
	}

	advice := "expected one of: " + strings.Join(selectorExamples(), "; ") + " (any means a random node)"
	switch {
	case strings.Contains(strings.ToLower(text), "random"):
		advice = `"any" means a random node; for several, write "any two" or a share such as "30%"`
	case strings.HasSuffix(text, "%"):
		advice = "a share must be a whole number from 0% to 100%"
	}
	return t, fmt.Errorf("invalid node selector %.60q: %s", s, advice)
}

func number(s string) int {
	if s == "" {
		return 1
	}
	if n, err := strconv.Atoi(s); err == nil {
		return n
	}
	return 1 + slices.Index([]string{"one", "two", "three", "four", "five", "six", "seven", "eight", "nine"}, s)
}

// Pick returns the nodes that t names, in the order in which they were added unless t draws them. Of nodes
// with equally many tasks it takes the first. Taken are the nodes of the other side of a cut.
func (t Target) Pick(v View, taken []string, r *rand.Rand) ([]string, error) {
	up := v.Up
	switch t.role {
	case "names":
		for _, name := range t.names {
			if !slices.Contains(up, name) && !slices.Contains(v.Down, name) {
				return nil, fmt.Errorf("node %s not found (nodes: %s)", name, strings.Join(append(slices.Clone(up), v.Down...), ", "))
			}
		}
		return t.names, nil
	case "down":
		up = v.Down
	case "rest":
		up = slices.DeleteFunc(slices.Clone(up), func(n string) bool { return slices.Contains(taken, n) })
	case "asked":
		up = []string{v.Asked}
	case "coordinator":
		up = []string{v.Coordinator(t.job)}
		if up[0] == "" {
			return nil, fmt.Errorf("the coordinator of %s is unknown: no running node has placed any of its tasks", t.job)
		}
	case "relay":
		up = []string{v.Relay()}
		if up[0] == "" {
			return nil, errors.New("no running node is a relay: a relay requires nat: true and at least three nodes")
		}
	case "most", "fewest":
		return t.extreme(v)
	case "share", "half", "all but":
		up = draw(up, t.portionOf(len(up)), r)
	case "any":
		if t.count > len(up) {
			return nil, fmt.Errorf("%q requires %d nodes, but only %d are up", t.Text, t.count, len(up))
		}
		up = draw(up, t.count, r)
	}
	if len(up) == 0 && !t.optional || slices.Contains(up, "") {
		return nil, fmt.Errorf("%q matches no node: %d are up, %d are down", t.Text, len(v.Up), len(v.Down))
	}
	return up, nil
}

// portionOf returns how many nodes t draws, if that depends on how many are up.
func (t Target) portionOf(up int) int {
	switch t.role {
	case "half":
		return up / 2
	case "all but":
		return up - t.count
	}
	atLeast := min(1, t.count) // only 0% is a control
	return max(atLeast, up*t.count/100)
}

// extreme returns the node with most or fewest tasks of a job.
func (t Target) extreme(v View) ([]string, error) {
	if len(v.Up) == 0 {
		return nil, fmt.Errorf("%q matches no node: all nodes are down", t.Text)
	}
	compare := func(a, b string) int { return v.Tasks(t.job, a) - v.Tasks(t.job, b) }
	if t.role == "fewest" {
		return []string{slices.MinFunc(v.Up, compare)}, nil
	}
	best := slices.MaxFunc(v.Up, compare)
	if v.Tasks(t.job, best) == 0 {
		return nil, fmt.Errorf("no node has a task of %s now", t.job)
	}
	return []string{best}, nil
}

// draw returns n of the nodes at random.
func draw(nodes []string, n int, r *rand.Rand) []string {
	if n <= 0 {
		return nil
	}
	drawn := slices.Clone(nodes)
	r.Shuffle(len(drawn), func(i, j int) { drawn[i], drawn[j] = drawn[j], drawn[i] })
	return drawn[:min(n, len(drawn))]
}
