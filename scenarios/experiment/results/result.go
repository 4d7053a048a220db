package results

import (
	"time"

	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// A Result is an experiment with its runs.
type Result struct {
	About
	File  experiment.File `json:"-"`
	Owner *Owner          `json:"-"` // of the files and the directory that are created
}

// About describes an experiment beyond its events: the command, the version, the machine and the runs. It is stored as about.json.
type About struct {
	Name    string    `json:"name"`
	Command string    `json:"command"` // repeats the experiment in the folder of the result
	Version string    `json:"version"` // of orch
	Commit  string    `json:"commit"`
	Rules   int       `json:"rules"` // see currentRules
	Machine Machine   `json:"machine"`
	Began   time.Time `json:"began"`
	Took    float64   `json:"took"` // seconds
	Seed    uint64    `json:"seed"`
	Nodes   []int     `json:"nodes"`   // sizes of the cluster, in place of those in the file
	Planned int       `json:"planned"` // how many runs were planned
	Runs    []Run     `json:"runs"`
}

// currentRules numbers the rules by which runs are recorded. Measures are computed again whenever a result is read, so the number rises
// only with changes that the events cannot make up for. Releases up to 0.6.0 stored no number, which reads as 0.
const currentRules = 1

// oldRules describes the results with rules 0.
const oldRules = "recorded by the rules of orch 0.6.0 and earlier, whose times include the cluster's warm-up and omit the start of containers"

// A Machine is where the nodes ran.
type Machine struct {
	OS     string `json:"os"`
	Arch   string `json:"arch"`
	Kernel string `json:"kernel,omitempty"`
	CPU    string `json:"cpu,omitempty"`
	Cores  int    `json:"cores"`
	Memory int64  `json:"memory,omitempty"` // bytes
}

// A Run is one run of an experiment, on a fresh cluster.
type Run struct {
	Number  int    `json:"run"` // from 1, in the order in which they ran
	Case    string `json:"case"`
	Nodes   int    `json:"nodes"`
	Profile string `json:"profile"`
	// the share of the machine's processors that was in use, from 0 to 1; negative if it is not known
	Busy   float64 `json:"busy"`
	Failed string  `json:"failed,omitempty"` // what took too long; "" if nothing did

	Events  []Event            `json:"-"` // by time
	Samples []Sample           `json:"-"` // of all measures
	Values  map[string]float64 `json:"-"` // of all measures, see [Measure]
}

// Cases returns the names of the combinations that have runs, in the order of the file.
func (r *Result) Cases() []string {
	var names []string
	for _, c := range r.File.Cases() {
		if len(r.of(c.Name)) > 0 {
			names = append(names, c.Name)
		}
	}
	return names
}

// of returns the runs of a combination.
func (r *Result) of(name string) []Run {
	var runs []Run
	for _, one := range r.Runs {
		if one.Case == name {
			runs = append(runs, one)
		}
	}
	return runs
}
