package results

import (
	"math"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// Never is the value of a time whose end was not seen before the run ended.
var Never = math.Inf(1)

// A Sample is one value of a measure in a run, such as the repair time of one fault.
type Sample struct {
	Measure string
	Subject string  // the fault, job or task; "" if the value is about the whole run
	At      float64 // when the measured time began
	Value   float64 // NaN if it could not be measured
	Note    string  // why the value is NaN, Never, only a lower bound, or no real repair

	noRepair bool // of "repaired": the fault left nothing to repair, so the value is 0
	missed   bool // with noRepair: the fault could have removed a task, unlike the restart of an agent or a fault before any job runs
}

// Measure computes one value for each measure of a run from its events, which are sorted. A measure without samples, such as the repair
// time in a run without faults, is left out.
func Measure(events []Event) map[string]float64 { return valuesOf(Samples(events)) }

// Samples computes all samples of a run from its events, which are sorted.
func Samples(events []Event) []Sample {
	m := meterOf(events)
	tasks := m.ledger.list()

	samples := slices.Concat(m.samples(), taskSamples(tasks), idealSamples(events, tasks), bidSamples(events, len(tasks)))
	samples = append(samples, Sample{Measure: "moves", Value: float64(len(movesOf(events)))})
	if total := sumRequests(events); total.Requests > 0 {
		samples = append(samples,
			Sample{Measure: experiment.FailedRequests, Value: float64(total.Failed)},
			Sample{Measure: experiment.SlowestRequest, Value: total.Slowest})
	}

	values := valuesOf(samples)
	if ideal := values[experiment.IdealResponseTime]; ideal > 0 {
		samples = append(samples, Sample{Measure: experiment.ResponseRatio, Value: values[experiment.ResponseTime] / ideal})
	}
	return samples
}

// averaged are the measures with a sample for each task. A run's value is their mean, as in queueing theory.
var averaged = []string{experiment.WaitingTime, experiment.ResponseTime, experiment.IdealWaitingTime, experiment.IdealResponseTime}

// valuesOf reduces a run's samples to one value for each measure: Never if any sample is, and otherwise their median or mean.
func valuesOf(samples []Sample) map[string]float64 {
	byMeasure := map[string][]float64{}
	for _, s := range samples {
		if !math.IsNaN(s.Value) {
			byMeasure[s.Measure] = append(byMeasure[s.Measure], s.Value)
		}
	}

	values := map[string]float64{}
	for name, all := range byMeasure {
		slices.Sort(all)
		switch {
		case slices.Contains(all, Never):
			values[name] = Never
		case slices.Contains(averaged, name):
			for _, v := range all {
				values[name] += v
			}
			values[name] /= float64(len(all))
		default:
			values[name] = (all[(len(all)-1)/2] + all[len(all)/2]) / 2
		}
	}
	return values
}

// cutShort are the measures that would look better than they are if a run ends early.
var cutShort = []string{"repaired", "incomplete", "task-seconds lost", experiment.FailedRequests, experiment.SlowestRequest}

// measure sets the samples and values of a run. If the run did not finish, the times that it did not get to count as Never.
func (r *Result) measure(run *Run) {
	run.Samples = Samples(run.Events)
	run.Values = valuesOf(run.Samples)
	if run.Failed == "" {
		return
	}

	for _, name := range r.File.Measured() {
		value := run.Values[name]
		sampled := slices.ContainsFunc(run.Samples, func(s Sample) bool { return s.Measure == name })
		if !sampled && !r.couldMeasure(run.Case, name) {
			continue
		}

		notReached := !sampled && experiment.MeasureNamed(name).Unit == "s"
		if value != Never && (notReached || slices.Contains(cutShort, name)) {
			isPartialTotal := func(s Sample) bool { return s.Measure == name && s.Subject == "" }
			run.Samples = slices.DeleteFunc(run.Samples, isPartialTotal)
			run.Samples = append(run.Samples, Sample{Measure: name, Value: Never, Note: "the run did not finish"})
			run.Values[name] = Never
		}
	}
}

// couldMeasure reports whether the named combination has the kind of step that a measure is about.
func (r *Result) couldMeasure(caseName, measure string) bool {
	isMeasured := func(s experiment.Step) bool {
		switch measure {
		case "noticed", "repaired":
			return slices.Contains([]string{"kill", "unplug", "freeze", "restart", "cut"}, s.Do)
		case "merged":
			return s.Do == "cut"
		case experiment.Makespan, experiment.ResponseTime, experiment.IdealWaitingTime, experiment.IdealResponseTime:
			return s.Do == "arrive" || s.Do == "run" && s.NewJob(experiment.Sandbox{}).Type == api.BatchJob
		}
		return true
	}

	cases := r.File.Cases()
	i := slices.IndexFunc(cases, func(c experiment.Case) bool { return c.Name == caseName })
	return i < 0 || slices.ContainsFunc(cases[i].Steps, isMeasured)
}

// idealSamples returns the times that the run's tasks would have had in an ideal central queue.
func idealSamples(events []Event, tasks []Task) (samples []Sample) {
	submitted := map[string]float64{}
	for _, t := range tasks {
		submitted[t.Name] = t.Submitted
	}

	for _, e := range events {
		switch {
		case e.What != LabIdeal:
		case e.Task == "":
			for _, name := range []string{experiment.IdealWaitingTime, experiment.IdealResponseTime, experiment.ResponseRatio} {
				samples = append(samples, Sample{Measure: name, Value: math.NaN(), Note: e.Text})
			}
		default:
			samples = append(samples,
				Sample{Measure: experiment.IdealWaitingTime, Subject: e.Task, At: submitted[e.Task], Value: e.Waited},
				Sample{Measure: experiment.IdealResponseTime, Subject: e.Task, At: submitted[e.Task], Value: e.Responded})
		}
	}
	return samples
}

// bidSamples returns the bids per task, if the run has tasks and its bids were counted.
func bidSamples(events []Event, tasks int) []Sample {
	bids, counted := 0, false
	for _, e := range events {
		if e.What != LabBids {
			continue
		}
		if e.Text != "" {
			return []Sample{{Measure: experiment.BidsPerTask, Value: math.NaN(), Note: e.Text}}
		}
		bids += e.Bids
		counted = true
	}

	if !counted || tasks == 0 {
		return nil
	}
	return []Sample{{Measure: experiment.BidsPerTask, Value: float64(bids) / float64(tasks)}}
}
