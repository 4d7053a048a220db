package experiment

import (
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

// RequestTimeout is how long a visitor waits for an answer.
const RequestTimeout = 15 * time.Second

// Measures are all that an experiment can measure in a run, besides [TasksOf] each job.
var Measures = []Measure{
	{"noticed", "time from a fault until another node first reports it", "s"},
	{"repaired", "time from a fault until all tasks run on reachable nodes; 0 if no task was missing", "s"},
	{"started", "time from run, scale or update until all tasks run that version", "s"},
	{"merged", "time from the end of a cut until no task runs twice", "s"},
	{"incomplete", "time with at least one task missing, after the job was first fully running", "s"},
	{"task-seconds lost", "downtime summed over all tasks, after the job was first fully running", "s"},
	{"task-seconds twice", "time in which a task ran twice, added up for all tasks", "s"},
	{"moves", "how many times a task moved to another node", ""},
	{FailedRequests, "visit requests that got an error, a status of 400 or above, or no response within " + RequestTimeout.String(), ""},
	{SlowestRequest, "duration of the slowest visit request, including failed requests", "s"},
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
