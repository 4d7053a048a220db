package experiment

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// File is an experiment.
type File struct {
	Question string
	Nodes    []int    // the sizes of the cluster to try; empty if the file lists its nodes
	NAT      bool     // in some case, the nodes are public servers and machines in two homes behind NAT
	Profile  []string // the gossip profiles to try: "fast" or "lan"
	Repeat   int      // runs of each combination
	Steps    []Step   // those of the first case; the others differ only in values
	Measure  []string // names of measures
	Expect   []Expectation
	Text     string // the file as it was written

	ListsMeasures bool // Measure is the file's own list, and not the default

	variants []Case // the combinations of all settings except Nodes and Profile
}

// A Step is one line of an experiment. Each kind of step uses some of the fields.
type Step struct {
	Line     int    // in the file, from 1
	Do       string // "run", "kill" and so on: see Kinds
	Job      string
	Replicas int
	Image    string
	Command  []string      // nil if none is given
	Size     api.Resources // what each task reserves, or each new node offers; 0 is the default
	Priority int
	Pull     string   // when to pull Image; "" is the API's default
	Spec     *api.Job // the whole job of a run, if the file gives one
	Visited  bool     // a later step visits the job of this run
	Rate     int      // requests a second from each node
	Target   Target   // the nodes that the step is done to
	To       Target   // in a cut, the nodes from which Target is cut off
	OneWay   bool
	Count    int // how many nodes join, how many jobs arrive, or how often a loop runs
	Is       string
	Within   time.Duration // how long a wait may take
	For      time.Duration // a pause, how long a new task is watched or jobs arrive, or how much longer a round trip takes

	Type        api.JobType   // "" leaves the type to Spec or Duration
	Duration    time.Duration // of each task of a batch job; 0 if it is unknown
	Pack        bool
	Constraints []string
	Labels      map[string]string // of new nodes
	PerSecond   float64           // how many jobs arrive, unless Load is set
	Load        float64           // the share of the cluster's capacity that the arriving jobs need

	body []Step // of a loop, which the parser unrolls
}

func (s Step) startsJobs() bool { return s.Do == "run" || s.Do == "arrive" }

func (s Step) String() string {
	switch {
	case s.Do == "cut" && s.To.Text != "":
		return "cut " + s.Target.Text + " from " + s.To.Text
	case s.Target.Text != "":
		return s.Do + " " + s.Target.Text
	case s.Job != "":
		return strings.TrimSpace(s.Do + " " + s.Job)
	}
	return s.Do
}

// An Expectation is a condition on a statistic of a measure over all runs, such as "repaired.p90 < 5s".
type Expectation struct {
	Line    int
	Measure string
	Figure  string // "median", "p90", "min" or "max"
	Sign    string // "<", "<=", ">", ">=" or "="
	Limit   float64
	Text    string // "repaired.p90 < 5s"
}

// Holds reports whether got, the value of the statistic, meets the expectation.
func (e Expectation) Holds(got float64) bool {
	switch e.Sign {
	case "<":
		return got < e.Limit
	case "<=":
		return got <= e.Limit
	case ">":
		return got > e.Limit
	case ">=":
		return got >= e.Limit
	}
	return got == e.Limit
}

// A Case is one combination of the settings that have several values.
type Case struct {
	Name    string // such as "nodes=5 web=9"; "" if no setting has several values
	Nodes   int
	NAT     bool
	Profile string
	Weights string // of the score on all nodes, such as "fit=2,balance=0"; "" is those of real nodes
	Steps   []Step

	listed []Machine // the nodes that the file describes; see [Case.Machines]
}

// Cases returns all combinations, in the order of the file. The last setting changes fastest.
func (f File) Cases() []Case {
	clusters := []Case{{}}
	if len(f.Nodes) > 0 {
		clusters = split(clusters, "nodes", f.Nodes, func(c *Case, n int) { c.Nodes = n })
	}
	clusters = split(clusters, "profile", f.Profile, func(c *Case, p string) { c.Profile = p })

	var cases []Case
	for _, cluster := range clusters {
		for _, c := range f.variants {
			c.Name = strings.TrimSpace(cluster.Name + " " + c.Name)
			c.Nodes = cmp.Or(cluster.Nodes, len(c.listed))
			c.Profile = cluster.Profile
			cases = append(cases, c)
		}
	}
	return cases
}

// split makes a case for each value of each case.
func split[T any](cases []Case, name string, values []T, set func(*Case, T)) []Case {
	var all []Case
	for _, c := range cases {
		for _, v := range values {
			one := c
			set(&one, v)
			if len(values) > 1 {
				one.Name += fmt.Sprintf(" %s=%v", name, v)
			}
			all = append(all, one)
		}
	}
	return all
}

// NeedsNetwork names the first thing in the file that needs nodes with networks of their own, such as "cut, in line 7,", or returns "".
func (f File) NeedsNetwork() string {
	if f.NAT {
		return "nat: true"
	}
	for _, s := range f.Steps {
		if s.Do == "cut" || s.Do == "slow" || s.Do == "visit" {
			return fmt.Sprintf("%s, in line %d,", s.Do, s.Line)
		}
	}
	return ""
}

// Has reports whether the file has a step of that kind, such as "unplug".
func (f File) Has(kind string) bool {
	return slices.ContainsFunc(f.Steps, func(s Step) bool { return s.Do == kind })
}

// Driver is the driver that the jobs need: "docker" if they have images, or else "process".
func (f File) Driver() string {
	if slices.ContainsFunc(f.Steps, func(s Step) bool { return s.Image != "" }) {
		return "docker"
	}
	return "process"
}
