package results

import (
	"math"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// Never is the value of a time whose end was not seen before the run ended.
var Never = math.Inf(1)

// Measure computes all measures of a run from its events, which are sorted. If something happened several
// times in the run, such as a fault, the value is the median. A measure of which the run has none, such as the
// time until a fault was noticed in a run without faults, is left out.
func Measure(events []Event) map[string]float64 {
	m := meter{cluster: NewCluster()}
	for _, e := range events {
		m.pass(e.At)
		m.take(e)
	}
	values := map[string]float64{
		"incomplete": m.incomplete, "task-seconds lost": m.lost, "moves": float64(len(movesOf(events))),
	}
	if total := sumRequests(events); total.Requests > 0 {
		values[experiment.FailedRequests] = float64(total.Failed)
		values[experiment.SlowestRequest] = total.Slowest
	}
	if m.cluster.Counted {
		values["task-seconds twice"] = m.twice
	}
	for name, times := range map[string][]*span{"noticed": m.noticed, "repaired": m.repaired, "started": m.started, "merged": m.merged} {
		if len(times) > 0 {
			values[name] = medianOf(times)
		}
	}
	return values
}

// valuesOf returns the measures of a run. One that failed does not look good because it ended early: the times that
// it did not get to are endless, and so is what was still missing.
func (r *Result) valuesOf(run Run) map[string]float64 {
	values := Measure(run.Events)
	last := Replay(run.Events)
	for _, job := range last.Jobs() {
		values[experiment.TasksOf+job] = float64(last.Wanted(job) - last.Missing(job))
	}
	if run.Failed == "" {
		return values
	}
	if r.File.Has("visit") {
		values[experiment.FailedRequests] = Never
		values[experiment.SlowestRequest] = Never
	}
	for _, name := range r.File.Measure {
		_, there := values[name]
		if experiment.MeasureNamed(name).Unit == "s" && (!there || name == "incomplete" || name == "task-seconds lost") {
			values[name] = Never
		}
	}
	return values
}

// A span is the time from an event, such as a fault, until the cluster has reacted to it.
type span struct {
	from Event
	took float64 // Never until it is over
}

// A meter replays the events of a run, and adds up its measures.
type meter struct {
	cluster                            *Cluster
	now                                float64
	incomplete, lost, twice            float64
	noticed, repaired, started, merged []*span
}

// pass advances the meter to now, and adds up for how long tasks were missing or ran twice meanwhile.
func (m *meter) pass(now float64) {
	gone, took := 0, now-m.now
	for _, name := range m.cluster.Jobs() {
		if m.cluster.jobs[name].whole {
			gone += m.cluster.Missing(name)
		}
	}
	if gone > 0 {
		m.incomplete += took
	}
	m.lost += float64(gone) * took
	m.twice += float64(m.cluster.Second) * took
	m.now = now
}

func (m *meter) take(e Event) {
	if e.IsFault() {
		m.noticed = append(m.noticed, newSpan(e))
		m.repaired = append(m.repaired, newSpan(e))
	}
	grows := e.What == LabAsked && (e.Tasks > m.cluster.Wanted(e.Job) || e.JobType == api.GlobalJob)
	if grows || e.What == LabUpdated {
		m.started = append(m.started, newSpan(e))
	}
	if e.What == LabMend {
		m.merged = append(m.merged, newSpan(e))
	}
	m.cluster.Apply(e)
	end(m.merged, e.At, func(*span) bool { return m.cluster.Second == 0 })
	if e.reportsFault() {
		end(m.noticed, e.At, func(s *span) bool { return s.from.touches(e.Nodes) })
	}
	whole := !slices.ContainsFunc(m.cluster.Jobs(), func(name string) bool { return m.cluster.Missing(name) > 0 })
	end(m.repaired, e.At, func(*span) bool { return whole })
	end(m.started, e.At, func(s *span) bool { return m.cluster.Settled(s.from.Job) })
}

// touches reports whether a fault is about one of the nodes.
func (e Event) touches(nodes []string) bool {
	return slices.ContainsFunc(nodes, func(n string) bool { return slices.Contains(e.Nodes, n) || slices.Contains(e.To, n) })
}

func newSpan(e Event) *span { return &span{e, Never} }

// end ends the spans that are over.
func end(spans []*span, at float64, over func(*span) bool) {
	for _, s := range spans {
		if s.took == Never && over(s) {
			s.took = at - s.from.At
		}
	}
}

func medianOf(spans []*span) float64 {
	values := make([]float64, len(spans))
	for i, s := range spans {
		values[i] = s.took
	}
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}
