package results

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// whyNone says why a run has no sample of a measure.
var whyNone = map[string]string{
	"noticed":                    "the run had no fault",
	"repaired":                   "the run had no fault",
	"merged":                     "no cut was healed",
	"task-seconds twice":         "duplicates were not counted",
	experiment.FailedRequests:    "no request was sent",
	experiment.SlowestRequest:    "no request was sent",
	experiment.Makespan:          "the run had no batch job",
	experiment.ResponseTime:      "the run had no batch job",
	experiment.IdealWaitingTime:  "the run had no batch job with a duration",
	experiment.IdealResponseTime: "the run had no batch job with a duration",
	experiment.ResponseRatio:     "the run had no batch job with a duration",
}

// samplesOf returns the run's samples of a measure. If it has none, the result is one sample without a value, which says why.
func (r Run) samplesOf(measure string) (samples []Sample) {
	for _, s := range r.Samples {
		if s.Measure == measure {
			samples = append(samples, s)
		}
	}
	if len(samples) == 0 {
		return []Sample{{Measure: measure, Value: math.NaN(), Note: cmp.Or(whyNone[measure], "the run did not start such a job")}}
	}
	return samples
}

// A gap is a way in which a sample falls short of a plain value.
type gap struct {
	text    string
	matches func(Sample) bool
}

var (
	unmeasured = gap{"has no value", func(s Sample) bool { return math.IsNaN(s.Value) }}
	unfinished = gap{"counts as infinite", func(s Sample) bool { return s.Value == Never }}
	lowerBound = gap{"is a lower bound", func(s Sample) bool { return s.Value < Never && s.Note != "" && !s.noRepair }}
)

// in describes in how many of the runs a measure has the gap, and why in the first of them. It returns "" if no run has it.
func (g gap) in(runs []Run, measure string) string {
	count, first := 0, ""
	for _, run := range runs {
		samples := run.samplesOf(measure)
		i := slices.IndexFunc(samples, g.matches)
		if i < 0 {
			continue
		}

		count++
		where := fmt.Sprintf("run %d", run.Number)
		if samples[i].Subject != "" {
			where += ", " + samples[i].Subject
		}
		first = cmp.Or(first, where+": "+samples[i].Note)
	}

	if count == 0 {
		return ""
	}
	return fmt.Sprintf("%q %s in %d of %d runs (%s)", measure, g.text, count, len(runs), first)
}

// gaps returns a sentence for each measure and gap that some run has.
func (r *Result) gaps() (sentences []string) {
	for _, measure := range r.File.Measured() {
		controls := slices.DeleteFunc(r.Cases(), func(name string) bool { return !r.isControlFor(name, measure) })
		runs := slices.DeleteFunc(slices.Clone(r.Runs), func(run Run) bool { return slices.Contains(controls, run.Case) })
		for _, g := range []gap{unmeasured, unfinished, lowerBound} {
			if text := g.in(runs, measure); text != "" {
				sentences = append(sentences, "The measure "+text+".")
			}
		}
	}
	return sentences
}

// slowedLate reports whether the run's failure detection depends on a link that became slow only after its nodes had connected.
func (r Run) slowedLate() bool {
	const noDelay = "0s" // as in a control group
	late := slices.IndexFunc(r.Events, func(e Event) bool { return e.What == LabSlow && e.Text != noDelay && !r.slowFromStart(e.Nodes) })
	if late < 0 || r.Profile != "lan" {
		return false
	}
	return slices.ContainsFunc(r.Events[late:], func(e Event) bool { return e.What == LabUnplug || e.What == LabCut })
}

// slowFromStart reports whether the links of all these nodes were slow before they connected.
func (r Run) slowFromStart(nodes []string) bool {
	return slices.ContainsFunc(r.Events, func(e Event) bool {
		return e.What == LabReady && !slices.ContainsFunc(nodes, func(n string) bool { return !slices.Contains(e.Slow, n) })
	})
}
