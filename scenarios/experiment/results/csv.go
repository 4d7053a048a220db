package results

import (
	"cmp"
	"encoding/csv"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// columns explain the CSV files in a result's README: the file, the column and its meaning.
var columns = [][3]string{
	{"all", "`run`", "the number of the run, from 1, in the order in which they ran"},
	{"all", "`case`", "the values of the settings that have several, such as dead=1; empty if there is only one case"},
	{"runs.csv", "`nodes`", "the number of nodes at the start"},
	{"runs.csv", "`profile`", "the timing of failure detection: fast or lan"},
	{"runs.csv", "one for each measure", "the run's value; the name has underscores for spaces and dashes"},
	{"runs.csv", "`busy`", "the share of the host's CPUs that was in use during the run, from 0 to 1"},
	{"runs.csv", "`failed`", "what timed out; empty if the run finished"},
	{"runs.csv", "`fault`", "the kinds of faults in the run, joined by +, or none"},
	{"samples.csv", "`measure`", "the name of the measure"},
	{"samples.csv", "`subject`", "the fault, job or task that was measured; empty if the value is about the whole run"},
	{"samples.csv", "`at`", "the instant at which the measured time began"},
	{"samples.csv", "`value`", "the time or count"},
	{"samples.csv", "`note`", "why the value is missing, infinite or a lower bound, or that the fault " + hitNothing},
	{"tasks.csv", "`job`, `task`", "the names of the job and the task"},
	{"tasks.csv", "`type`", "service, batch or global"},
	{"tasks.csv", "`submitted`", "the instant from which the task was wanted"},
	{"tasks.csv", "`started`", "the instant at which the task first ran"},
	{"tasks.csv", "`ended`", "the instant at which a batch task completed; empty for other tasks"},
	{"tasks.csv", "`waited`", "the total time in which the task was wanted and ran on no node, including after faults"},
}

// WriteCSV writes a row for each run.
func (r *Result) WriteCSV(w io.Writer) error {
	head := []string{"run", "nodes", "profile", "case"}
	for _, m := range r.File.Measure {
		head = append(head, strings.NewReplacer(" ", "_", "-", "_").Replace(m))
	}
	rows := [][]string{append(head, "busy", "failed", "fault")}
	for _, run := range r.Runs {
		row := []string{strconv.Itoa(run.Number), strconv.Itoa(run.Nodes), run.Profile, run.Case}
		for _, m := range r.File.Measure {
			v, ok := run.Values[m]
			if !ok {
				v = math.NaN()
			}
			row = append(row, cell(v))
		}
		busy := ""
		if run.Busy >= 0 {
			busy = strconv.FormatFloat(run.Busy, 'f', 2, 64)
		}
		rows = append(rows, append(row, busy, run.Failed, conditionsOf(run).fault()))
	}
	return csv.NewWriter(w).WriteAll(rows)
}

// writeSamples writes a row for each sample of the scenario's measures, and one for each of them that a run lacks.
func (r *Result) writeSamples(w io.Writer) error {
	rows := [][]string{{"run", "case", "measure", "subject", "at", "value", "note"}}
	for _, run := range r.Runs {
		hitNoTask := run.HitNothing()
		for _, measure := range r.File.Measured() {
			for _, s := range run.samplesOf(measure) {
				isLoss := measure == "incomplete" || measure == "task-seconds lost"
				if hitNoTask && isLoss && s.Value == 0 {
					s.Note = cmp.Or(s.Note, "the run's faults "+hitNothing)
				}
				rows = append(rows, []string{strconv.Itoa(run.Number), run.Case, measure, s.Subject, cell(s.At), cell(s.Value), s.Note})
			}
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}

// writeTasks writes a row for each task of each run.
func (r *Result) writeTasks(w io.Writer) error {
	rows := [][]string{{"run", "case", "job", "task", "type", "submitted", "started", "ended", "waited"}}
	for _, run := range r.Runs {
		for _, t := range Tasks(run.Events) {
			if t.Type != api.BatchJob {
				t.Ended = math.NaN() // a service is not meant to complete
			}
			names := []string{strconv.Itoa(run.Number), run.Case, t.Job, t.Name, string(t.Type)}
			times := []string{cell(t.Submitted), cell(t.Started), cell(t.Ended), cell(t.Waited)}
			rows = append(rows, slices.Concat(names, times))
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}

// cell formats a value for a CSV file. Never is "inf", and NaN is empty.
func cell(v float64) string {
	switch {
	case math.IsNaN(v):
		return ""
	case math.IsInf(v, 0):
		return "inf"
	}
	return strconv.FormatFloat(rounded(v), 'f', -1, 64)
}

// rounded rounds v to the six decimals of the events' times, so that equal durations are equal numbers.
func rounded(v float64) float64 { return math.Round(v*1e6) / 1e6 }
