package results

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"golang.org/x/perf/benchmath"

	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// Fewer runs than fewRuns give no interval with 95% confidence. From goodRuns on, one odd run does not decide it.
const (
	fewRuns    = 6
	goodRuns   = 10
	confidence = 0.95
	busyShare  = 0.9 // of the processors, from which on the machine is full
)

// endless stands for [Never] in computations, since infinities have no differences.
const endless = 1e300

// A Number is a float64 that is null in JSON if it is infinite, as is the duration of something that did not end.
type Number float64

// MarshalJSON implements [json.Marshaler].
func (n Number) MarshalJSON() ([]byte, error) {
	if math.IsInf(float64(n), 0) || math.IsNaN(float64(n)) {
		return []byte("null"), nil
	}
	return json.Marshal(float64(n))
}

// A Figure sums up a measure over the runs of a combination. Each run counts once, except that Min and Max cover all samples.
type Figure struct {
	Case    string    `json:"case"`
	Measure string    `json:"measure"`
	Unit    string    `json:"unit"`
	Runs    int       `json:"runs"` // how many runs have the measure
	Median  Number    `json:"median"`
	Low     Number    `json:"low"` // the interval of the median, with 95% confidence
	High    Number    `json:"high"`
	P90     Number    `json:"p90"`
	Min     Number    `json:"min"`
	Max     Number    `json:"max"`
	Fault   string    `json:"fault"` // such as "unplug"; several are joined by +
	Profile string    `json:"profile"`
	values  []float64 // sorted
}

// Figures returns the figures of the measures that the experiment asks for, by combination.
func (r *Result) Figures() []Figure {
	var all []Figure
	for _, name := range r.Cases() {
		measured := conditionsOf(r.of(name)...)
		for _, m := range r.File.Measure {
			if f, ok := r.figure(name, m); ok {
				f.Fault = measured.fault()
				f.Profile = measured.profile()
				all = append(all, f)
			}
		}
	}
	return all
}

// figure sums up a measure. It returns false if no run has it.
func (r *Result) figure(name, measure string) (Figure, bool) {
	f := Figure{Case: name, Measure: measure, Unit: experiment.MeasureNamed(measure).Unit}
	var samples []float64
	for _, run := range r.of(name) {
		if v, ok := run.Values[measure]; ok {
			f.values = append(f.values, min(rounded(v), endless))
			for _, s := range run.samplesOf(measure) {
				samples = append(samples, rounded(s.Value))
			}
		}
	}
	f.Runs = len(f.values)
	if f.Runs == 0 {
		return f, false
	}
	sum := benchmath.AssumeNothing.Summary(benchmath.NewSample(f.values, &benchmath.DefaultThresholds), confidence)
	f.Median = bound(sum.Center)
	f.Low = bound(sum.Lo)
	f.High = bound(sum.Hi)
	f.Min, f.Max = Number(slices.Min(samples)), Number(slices.Max(samples))
	f.P90 = bound(f.values[int(math.Ceil(0.9*float64(f.Runs)))-1])
	return f, true
}

// bound returns v, or Never if v was computed from endless, the stand-in for Never.
func bound(v float64) Number {
	if v > endless/1e6 {
		return Number(Never)
	}
	return Number(v)
}

// Get returns the statistic with that name, which is one of [experiment.Figures].
func (f Figure) Get(name string) Number {
	return map[string]Number{"median": f.Median, "p90": f.P90, "min": f.Min, "max": f.Max}[name]
}

// Warnings returns sentences about what makes the figures doubtful, such as too few runs or a busy machine.
func (r *Result) Warnings() []string {
	var all []string
	warn := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	if len(r.Runs) < r.Planned {
		warn("The experiment was stopped after %d of %d runs.", len(r.Runs), r.Planned)
	}
	least := r.Planned
	for _, name := range r.Cases() {
		least = min(least, len(r.of(name)))
	}
	switch {
	case least < fewRuns:
		warn("Too few runs: a combination has only %d. A 95%% confidence interval requires %d, and %d or more are "+
			"recommended (--repeat %d).",
			least, fewRuns, goodRuns, goodRuns)
	case least < goodRuns:
		warn("Few runs: a combination has only %d, so the intervals are wide. Use %d or more (--repeat %d).", least, goodRuns, goodRuns)
	}
	if steps := r.File.Steps; len(steps) > 0 && steps[len(steps)-1].Do == "visit" {
		warn("The last step is visit, so hardly any requests were sent. Add a fault or a wait after it.")
	}
	busy, failed := 0, 0
	for _, run := range r.Runs {
		if run.Busy > busyShare {
			busy++
		}
		if run.Failed != "" {
			failed++
		}
	}
	if busy > 0 {
		warn("The host was overloaded in %d of %d runs: CPU usage was above %.0f%%. Measured times may be too long.",
			busy, len(r.Runs), 100*busyShare)
	}
	if failed > 0 {
		first := r.Runs[slices.IndexFunc(r.Runs, func(run Run) bool { return run.Failed != "" })]
		warn("%d of %d runs did not finish. They are included, with unfinished measures counted as infinite. The first is run %d: %s.",
			failed, len(r.Runs), first.Number, first.Failed)
	}
	if slices.ContainsFunc(r.Runs, Run.slowedLate) {
		warn("A link became slow after its nodes had connected, so they still detected failures as on a fast link. " +
			"To measure a network that is always slow, make slow the first step.")
	}
	if text := r.missedWarning(); text != "" {
		warn("%s", text)
	}
	if r.Rules == 0 {
		warn("This result was %s.", oldRules)
	}
	return append(all, r.gaps()...)
}

// A Verdict is an expectation and what came out.
type Verdict struct {
	Case string `json:"case"`
	Text string `json:"expected"` // "repaired.p90 < 5s"
	Got  Number `json:"got"`
	Unit string `json:"unit"`
	Held bool   `json:"held"`
	Why  string `json:"why,omitempty"` // set if the expectation fails whatever Got is

	Measure string `json:"-"`
}

// Measured says what came out, as in "2 s".
func (v Verdict) Measured() string {
	switch {
	case math.IsNaN(float64(v.Got)):
		return "nothing, because " + v.Why
	case v.Why != "" && v.Got != Number(Never):
		return ShowMeasure(v.Got, v.Measure) + ", but " + v.Why
	}
	return ShowMeasure(v.Got, v.Measure)
}

// Verdicts compare the expectations with each combination. An expectation fails if a run lacks its measure, or has a sample that never
// ended. Expectations about faults do not apply to a control group.
func (r *Result) Verdicts() []Verdict {
	var all []Verdict
	for _, name := range r.Cases() {
		runs := r.of(name)
		for _, e := range r.File.Expect {
			f, measured := r.figure(name, e.Measure)
			if r.isControlFor(name, e.Measure) {
				continue
			}

			v := Verdict{Case: name, Measure: e.Measure, Text: e.Text, Got: Number(math.NaN()), Unit: f.Unit}
			if measured {
				v.Got = f.Get(e.Figure)
			}
			v.Why = cmp.Or(unfinished.in(runs, e.Measure), unmeasured.in(runs, e.Measure))
			v.Held = v.Why == "" && e.Holds(float64(v.Got))
			all = append(all, v)
		}
	}
	return all
}

// isControlFor reports whether a combination lacks a measure only because it is a control group, without the faults of the others.
func (r *Result) isControlFor(name, measure string) bool {
	if !slices.Contains([]string{"noticed", "repaired", "merged"}, measure) {
		return false
	}

	hasFault := func(run Run) bool { return slices.ContainsFunc(run.Events, Event.IsFault) }
	_, measured := r.figure(name, measure)
	return !measured && !slices.ContainsFunc(r.of(name), hasFault) && slices.ContainsFunc(r.Runs, hasFault)
}
