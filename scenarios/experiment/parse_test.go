package experiment_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

const start = "question: x\nsteps:\n  - run: {name: web}\n"

// arrive is a file that ends within an arrive step.
const arrive = start + "  - arrive: {name: a, duration: 1s, "

func TestFaults(t *testing.T) {
	tests := map[string]struct{ text, want string }{
		"empty":            {"", "f:1: the file is empty"},
		"no steps":         {"question: x\n", "f:1: there are no steps"},
		"no question":      {"steps: [heal]\n", "f:1: the question is missing"},
		"tab":              {"question: x\nsteps:\n\t- heal\n", "f:3: the line begins with a tab"},
		"not YAML":         {"question: {\n", "invalid YAML"},
		"top key":          {"questoin: x\n", `f:1: an experiment has an unknown key "questoin" (valid keys: question, nodes`},
		"twice":            {"nodes: 3\nnodes: 4\n", "f:2: an experiment has a duplicate key nodes"},
		"nodes":            {"nodes: [3, none]\n", `f:1: nodes: "none" must be a number from 1 to 100`},
		"two clusters":     {"nodes: [[{cpus: 2}], [{cpus: 4}]]\n", "f:1: nodes: a list of lists"},
		"step":             {start + "  - kil: n1\n", `f:4: unknown step "kil" (valid steps: run, arrive, update`},
		"two steps in one": {start + "    kill: n1\n", `f:4: a step must have exactly one action: add a dash before "kill"`},
		"key of a step":    {start + "  - wait: {jobs: web}\n", `f:4: wait has an unknown key "jobs" (valid keys: job, is, within, for`},
		"nothing given":    {start + "  - kill\n", "f:4: kill: node is missing"},
		"value of heal":    {start + "  - heal: n1\n", "f:4: heal: this step takes no value"},
		"word":             {start + "  - wait: {job: web, is: up}\n", `f:4: wait: is: "up" must be one of running, running once, complete`},
		"time":             {start + "  - wait: {job: web, within: soon}\n", `f:4: wait: within: "soon" must be a duration`},
		"target": {start + "  - kill: the best node\n",
			`f:4: kill: node: invalid node selector "the best node": expected one of: n2; `},
		"random":        {start + "  - kill: random\n", `invalid node selector "random": "any" means a random node`},
		"share":         {start + "  - kill: 101%\n", "a share must be a whole number from 0% to 100%"},
		"bare weights":  {start + "weights: [fit=2,balance=0]\n", "f:4: weights: each case must be a quoted string"},
		"weights map":   {start + "weights: {fit: 2}\n", "f:4: weights: each case must be a quoted string"},
		"no weights":    {start + "weights: []\n", "f:4: weights: the list is empty"},
		"term":          {start + `weights: [default, "fat=2"]`, `f:4: weights: "fat=2": unknown term "fat"`},
		"weights twice": {start + `weights: ["fit=2", "fit = 2"]`, "f:4: weights: fit=2 is given twice"},
		"unknown job":   {start + "  - remove: wbe\n", "f:4: remove: there is no job wbe at this step"},
		"job of a target": {start + "  - kill: the coordinator of wbe\n",
			"f:4: kill: \"the coordinator of wbe\" refers to a job that is not running"},
		"removed job":       {start + "  - remove: web\n  - scale: {job: web, replicas: 2}\n", "f:5: scale: there is no job web"},
		"images and not":    {start + "  - run: {name: db, image: x}\n", "f:4: run: cannot mix jobs with and without images"},
		"images behind NAT": {"question: x\nnat: true\nsteps:\n  - run: {name: db, image: x}\n", "nat: true cannot be combined with images"},
		"measure":           {start + "measure: [speed]\n", `f:4: measure: unknown value "speed" (valid values: noticed, repaired`},
		"figure":            {start + "expect: {repaired.p99: < 5s}\n", "valid statistics: median, p90, min, max"},
		"condition":         {start + "expect: {repaired.max: 5s}\n", `f:4: expect: invalid condition "5s": must begin with <`},
		"a bare >": {start + "expect:\n  moves.min: > 5\n",
			`f:5: > is a special character in YAML and must be quoted, as in "> 5s"`},
		"unit": {start + "expect: {moves.max: < 5s}\n", `"5s" must be a plain number, because moves has no unit`},
		"pause with a job": {start + "  - wait: {job: web, for: 5s}\n",
			`f:4: wait: "for" is a fixed pause and cannot be combined with "job"`},
		"an endless alias": {"&a [*a]\n", "f:1: an experiment: expected keys"},
		"no name":          {start + "  - run: {replicas: 2}\n", "f:4: run: name is missing"},
		"spec and cpus":    {start + "  - run: {cpus: 1, spec: {name: db}}\n", "f:4: run: cpus cannot be combined with spec"},
		"pull a process":   {start + "  - run: {name: db, pull: never}\n", "f:4: run: pull needs an image"},
		"too many victims": {start + "  - unplug: [1, 4]\n", "f:4: cannot unplug 4 nodes in a cluster of 3"},
		"rate":             {start + "  - visit: {job: web, rate: 0}\n", `f:4: visit: rate: "0" must be a number from 1 to 200`},
		"no port":          {start + "  - run: {name: db, command: own}\n  - visit: db\n", "f:5: visit: the port of db is unknown"},
		"no visitors":      {start + "expect: {failed requests.max: = 0}\n", `f:4: the measure "failed requests" needs a step`},
		"later value":      {start + "  - wait: [1s, soon]\n", `f:4: wait: for: "soon" must be a duration`},
		"value twice":      {start + "  - wait: [1s, 1s]\n", "f:4: wait: for: 1s is given twice"},
		"list of names":    {start + "  - freeze: [n1, n2]\n", "write names without brackets"},
		"list of jobs":     {start + "  - remove: [web, db]\n", "f:4: remove: job: expected a single value"},
		"too many cases":   {start + strings.Repeat("  - wait: [1s, 2s]\n", 70), "more than 1000 combinations"},
		"endless loop":     {start + "  - &a {loop: {times: 2, steps: [*a]}}\n", "a loop cannot contain another loop"},
		"run in a loop":    {start + "  - loop: {times: 2, steps: [run: {name: db}]}\n", "job db is already running"},
		"sizes and groups": {start + "nodes: [3, {cpus: 2}]\n", "f:4: nodes: expected nodes: {count: ...}"},
		"no nodes":         {start + "nodes: [{count: 0}]\n", "f:4: nodes: the counts add up to 0"},
		"label":            {start + "nodes: [{labels: {zone=a}}]\n", "must be written with a colon"},
		"too large":        {start + "  - run: {name: db, cpus: [4, 5]}\n", "f:4: no node can run a task of db, which needs 5 cpus"},
		"no such zone":     {start + "  - run: {name: db, constraints: node.labels.zone==a}\n", "no node can run a task of db"},
		"complete service": {start + "  - wait: {job: web, is: complete}\n", "f:4: wait: web is not a batch job"},
		"endless tasks":    {start + "  - arrive: {name: a, rate: 1, jobs: 5}\n", "the tasks would never complete"},
		"no rate":          {arrive + "jobs: 5}\n", "exactly one of rate and load"},
		"no end":           {arrive + "rate: 5}\n", "exactly one of for and jobs"},
		"rate is NaN":      {arrive + "rate: nan, jobs: 5}\n", "must be a rate above 0"},
		"load without %":   {arrive + "load: 2, jobs: 5}\n", "must be a percentage"},
		"load of no size":  {arrive + "load: 80%, jobs: 5}\n", "load needs the size of the tasks"},
		"pasted space":     {start + "nodes:\u00a03\n", "f:4: the line has a non-breaking space"},
		"pasted fence":     {"```yaml\n" + start + "```\n", "f:1: the line is a Markdown code fence"},
		"flood":            {arrive + "rate: 100, for: 1h}\n", "about 360000 tasks would arrive"},
		"trickle":          {arrive + "rate: 1/h, for: 1s}\n", "raise the rate or the time"},
		"name of arrival":  {arrive + "rate: 1, jobs: 5}\n  - run: {name: a-2}\n", "f:5: run: the name a-2 conflicts"},
		"remove arrivals":  {arrive + "rate: 1, jobs: 5}\n  - remove: a\n", "f:5: remove: a stands for many arriving jobs"},
		"empty list":       {start + "nodes: []\n", "f:4: nodes: the list is empty"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			if _, err := experiment.Parse("f", tt.text); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("Parse(%q) = %v, want %q", tt.text, err, tt.want)
			}
		})
	}
}

// All faults of a file are told at once, in its order.
func TestSeveralFaults(t *testing.T) {
	_, err := experiment.Parse("f", "question: x\nsteps:\n  - kil: n1\n  - heal: 5\nnodes: 0\n")
	got := strings.Split(err.Error(), "\n")
	if len(got) != 3 || !strings.HasPrefix(got[0], "f:3:") || !strings.HasPrefix(got[2], "f:5:") {
		t.Errorf("got %q, want faults of lines 3, 4 and 5", got)
	}
}

func TestBuiltIn(t *testing.T) {
	names := experiment.BuiltIn()
	if len(names) == 0 {
		t.Fatal("there are no experiments")
	}
	for _, name := range names {
		text, ok := experiment.Text(name)
		f, err := experiment.Parse(name, text)
		if !ok || err != nil || !strings.HasSuffix(f.Question, "?") {
			t.Errorf("%s: known %v, question %q, error %v", name, ok, f.Question, err)
		}
		if f.Repeat < 10 {
			t.Errorf("%s: got %d runs, want the 10 that reports recommend", name, f.Repeat)
		}
	}
	if _, ok := experiment.Text("../parse"); ok {
		t.Error("Text reads files that are no experiments")
	}
}

func TestCases(t *testing.T) {
	f, err := experiment.Parse("f",
		"question: x\nnodes: [3, 5]\nsteps:\n  - run: {name: web, replicas: [2, 4]}\n  - scale: {job: web, replicas: 9}\n")
	testkit.Must(t, err)
	var got []string
	for _, c := range f.Cases() {
		got = append(got, c.Name)
		if !strings.HasSuffix(c.Name, fmt.Sprint("web=", c.Steps[0].Replicas)) || c.Steps[1].Replicas != 9 {
			t.Errorf("%s has the steps %v", c.Name, c.Steps)
		}
	}
	if want := "nodes=3 web=2,nodes=3 web=4,nodes=5 web=2,nodes=5 web=4"; strings.Join(got, ",") != want {
		t.Errorf("got the cases %q, want %s", got, want)
	}
}

func TestNumbersOfVictims(t *testing.T) {
	f, err := parseSteps("kill: [1, 2]")
	testkit.Must(t, err)

	var got []string
	for _, c := range f.Cases() {
		victims, err := c.Steps[0].Target.Pick(experiment.View{Up: []string{"n1", "n2", "n3"}}, nil, rand.New(rand.NewPCG(1, 1)))
		testkit.Must(t, err)
		got = append(got, fmt.Sprintf("%s kills %d with %s", c.Name, len(victims), c.Profile))
	}

	if want := []string{"dead=1 kills 1 with fast", "dead=2 kills 2 with fast"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBuiltInDeathsArePowerCuts(t *testing.T) {
	for _, name := range []string{"one-dies", "all-but-one", "asked-dies", "weekend-away", "relay-dies", "half-is-lost", "many-die"} {
		text, _ := experiment.Text(name)
		f, err := experiment.Parse(name, text)
		testkit.Must(t, err)
		if !f.Has("unplug") || f.Has("kill") || !slices.Equal(f.Profile, []string{"lan"}) {
			t.Errorf("%s: got the steps %v with profile %v, want unplug with lan", name, f.Steps, f.Profile)
		}
	}
}
