package results

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// subjects name measures in a sentence, after "the median".
var subjects = map[string]string{
	"noticed":                 "time to notice the fault",
	"repaired":                "repair time",
	"started":                 "start time",
	"merged":                  "time to remove duplicate tasks",
	"incomplete":              "time with missing tasks",
	"task-seconds lost":       "loss",
	"task-seconds twice":      "duplicate work",
	experiment.SlowestRequest: "time of the slowest request",
}

// Summary states the main result, beginning with the first measure that the file lists. It leaves out the repair times of faults that hit
// nothing.
func (r *Result) Summary() string {
	measures := r.withFirstMeasure(r.headlineMeasures())
	if !slices.Contains(measures, "repaired") || r.zerosNote() == "" {
		return r.summaryOf(measures)
	}

	others := slices.DeleteFunc(measures, func(m string) bool { return m == "repaired" })
	if len(others) == 0 {
		return r.repairSummary()
	}
	return r.repairSummary() + " " + r.summaryOf(others)
}

// withFirstMeasure puts the first measure of the file's own list before the others, if some run has a value for it.
func (r *Result) withFirstMeasure(measures []string) []string {
	isFirst := func(f Figure) bool { return f.Measure == r.File.Measure[0] }
	if !r.File.ListsMeasures || !slices.ContainsFunc(r.Figures(), isFirst) {
		return measures
	}

	first := r.File.Measure[0]
	others := slices.DeleteFunc(measures, func(m string) bool { return m == first })
	return slices.Insert(others, 0, first)
}

// summaryOf states the medians of the measures in one sentence.
func (r *Result) summaryOf(measures []string) string {
	var clauses []string
	for _, measure := range measures {
		subject := cmp.Or(subjects[measure], measure)
		if experiment.MeasureNamed(measure).Unit == "" && measure != experiment.ResponseRatio {
			subject = "number of " + measure
		}
		clauses = append(clauses, "median "+subject+" "+r.medians(measure))
	}

	if len(clauses) == 0 {
		return "No run has a value for the chosen measures."
	}
	last := len(clauses) - 1
	if last == 0 {
		return "The " + clauses[0] + "."
	}
	return "The " + strings.Join(clauses[:last], ", the ") + ", and the " + clauses[last] + "."
}

// headlineMeasures returns the measures that answer the question most directly, among those that have values.
func (r *Result) headlineMeasures() []string {
	var measured []string
	for _, f := range r.Figures() {
		if !slices.Contains(measured, f.Measure) {
			measured = append(measured, f.Measure)
		}
	}

	for _, matters := range []func(string) bool{
		func(m string) bool { return m == experiment.FailedRequests || m == experiment.SlowestRequest },
		func(m string) bool { return m == experiment.WaitingTime || m == experiment.IdealWaitingTime },
		func(m string) bool { return m == "repaired" || m == "merged" },
		func(m string) bool { return strings.HasPrefix(m, experiment.TasksOf) },
	} {
		if chosen := slices.DeleteFunc(slices.Clone(measured), func(m string) bool { return !matters(m) }); len(chosen) > 0 {
			return chosen
		}
	}
	return measured[:min(1, len(measured))]
}

// medians describes the medians of a measure over all cases, as in "was 2 s". Some case must have the measure.
func (r *Result) medians(measure string) string {
	figures := slices.DeleteFunc(r.Figures(), func(f Figure) bool { return f.Measure != measure })
	slices.SortStableFunc(figures, func(a, b Figure) int { return cmp.Compare(a.Median, b.Median) })
	low, high := figures[0], figures[len(figures)-1]

	show := func(f Figure) string {
		if f.Median == Number(Never) {
			return "unbounded"
		}
		return ShowMeasure(f.Median, measure)
	}
	text := "was " + show(low)
	if show(low) != show(high) {
		text = fmt.Sprintf("ranged from %s (%s) to %s (%s)", show(low), low.Case, show(high), high.Case)
	}

	// Requests often fail in only a few runs, which a median of 0 would hide.
	worst := slices.MaxFunc(figures, func(a, b Figure) int { return cmp.Compare(a.Max, b.Max) }).Max
	if measure == experiment.FailedRequests && worst > high.Median {
		text += ", with " + ShowMeasure(worst, measure) + " in the worst run"
	}
	return text
}
