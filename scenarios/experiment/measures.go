package experiment

import (
	"slices"
	"strings"
	"time"
)

// A Measure is something that is measured in each run.
type Measure struct {
	Name  string
	About string
	Unit  string // "s", or "" for a number
}

// TasksOf and the name of a job are the name of a measure: how many tasks of that job run at the end.
const TasksOf = "tasks of "

// The measures that the step visit adds.
const (
	FailedRequests = "failed requests"
	SlowestRequest = "slowest request"
)

// The measures of scheduling.
const (
	Makespan          = "makespan"
	WaitingTime       = "waiting time"
	ResponseTime      = "response time"
	BidsPerTask       = "bids per task"
	IdealWaitingTime  = Ideal + WaitingTime
	IdealResponseTime = Ideal + ResponseTime
	ResponseRatio     = "response ratio"
)

// Ideal is the prefix of the measures that are computed for an ideal central queue.
const Ideal = "ideal "

// RequestTimeout is how long a visitor waits for an answer.
const RequestTimeout = 15 * time.Second

// Measures are all that an experiment can measure in a run, besides [TasksOf] each job.
var Measures = []Measure{
	{"noticed", "time from a fault until another node first reports it", "s"},
	{"repaired", "time from a fault until each running task that it removed has run again on a reachable node; 0 if it removed none", "s"},
	{"started", "time from run, scale or update until each task has run that version", "s"},
	{"merged", "time from the end of a cut until no task runs twice", "s"},
	{"incomplete", "time in which at least one task that had already run was missing", "s"},
	{"task-seconds lost", "downtime summed over all tasks, from the first start of each; during a cut, for the side that lacks most", "s"},
	{"task-seconds twice", "time in which a task ran twice at once, added up for all tasks", "s"},
	{"moves", "how many times a task moved to another node", ""},
	{Makespan, "time from the submission of the first batch task until the last one completes", "s"},
	{WaitingTime, "time in which a submitted task ran on no node; the mean of the batch tasks, or of all tasks if there are none", "s"},
	{ResponseTime, "time from the submission of a batch task until it completes; the mean of all batch tasks", "s"},
	{IdealWaitingTime, "waiting time of the same batch tasks in an ideal central queue", "s"},
	{IdealResponseTime, "response time of the same batch tasks in an ideal central queue", "s"},
	{ResponseRatio, "response time divided by ideal response time", ""},
	{BidsPerTask, "bids and refusals of all nodes, divided by the number of tasks; one bid can cover several tasks of a job", ""},
	{FailedRequests, "visit requests that got an error, a status of 400 or above, or no response within " + RequestTimeout.String(), ""},
	{SlowestRequest, "duration of the slowest visit request, including failed requests", "s"},
}

// Measured returns the names of the measures that the file lists or has expectations about.
func (f File) Measured() []string {
	names := slices.Clone(f.Measure)
	for _, e := range f.Expect {
		if !slices.Contains(names, e.Measure) {
			names = append(names, e.Measure)
		}
	}
	return names
}

// MeasureNamed returns the measure with that name. It panics if there is none.
func MeasureNamed(name string) Measure {
	if job, ok := strings.CutPrefix(name, TasksOf); ok {
		return Measure{Name: name, About: "how many tasks of " + job + " run at the end"}
	}
	for _, m := range Measures {
		if m.Name == name {
			return m
		}
	}
	panic("there is no measure " + name)
}

// Figures are the statistics, over all runs of a combination, that an expectation can be about.
var Figures = []string{"median", "p90", "min", "max"}
