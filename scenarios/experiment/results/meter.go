package results

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// A meter replays the events of a run. It times the cluster's reactions, and adds up for how long tasks were missing or ran twice.
type meter struct {
	cluster *Cluster
	ledger  *ledger
	now     float64
	spans   []*span // by their beginning
	open    []*span

	incomplete, lost, twice float64
}

// A span is the time from an event, such as a fault, until the cluster has reacted to it. Its value is Never until then.
type span struct {
	Sample
	cause   Event
	pending []*entry // the tasks that have yet to run
	version int      // the oldest version of their job that counts
}

// isFinishedStart reports whether the span is the start of a job, and no longer waits for a task.
func (s *span) isFinishedStart() bool { return s.Measure == "started" && len(s.pending) == 0 }

// meterOf returns the meter after all events, which are sorted.
func meterOf(events []Event) *meter {
	cluster := NewCluster()
	m := &meter{cluster: cluster, ledger: newLedger(cluster)}
	for _, e := range events {
		m.pass(e.At)
		m.take(e)
	}
	return m
}

// pass advances the meter to now.
func (m *meter) pass(now float64) {
	took := now - m.now
	m.now = now

	if m.ledger.lost > 0 {
		m.incomplete += took
	}
	m.lost += float64(m.ledger.lost) * took
	m.twice += float64(m.cluster.Second) * took
}

// take applies an event, and begins and ends the spans that follow from it.
func (m *meter) take(e Event) {
	grows := e.What == LabAsked && (e.Tasks > m.cluster.Wanted(e.Job) || e.JobType == api.GlobalJob)
	var cutOffBefore map[*entry][]string
	if e.IsFault() {
		cutOffBefore = m.ledger.cutOff()
	}

	m.cluster.Apply(e)
	m.ledger.update(e)

	switch {
	case e.IsFault():
		m.begin("noticed", faultText(e), e)
		repair := m.begin("repaired", faultText(e), e)
		repair.pending = m.ledger.removedSince(cutOffBefore)

		needsRepair := func(t *entry) bool { return !m.ledger.isDone(t, repair.version) } // a global task leaves with its node
		if !slices.ContainsFunc(repair.pending, needsRepair) {
			repair.noRepair = true
			repair.missed = e.What != LabRestart && slices.ContainsFunc(m.spans, (*span).isFinishedStart)
			repair.Note = "the fault " + hitNothing
		}
	case grows, e.What == LabUpdated:
		start := m.begin("started", e.Job, e)
		start.pending = slices.Clone(m.ledger.wanted[e.Job])
		start.version = m.cluster.version(e.Job)
	case e.What == LabMend:
		m.begin("merged", "heal", e)
	}

	m.open = slices.DeleteFunc(m.open, func(s *span) bool { return m.decide(s, e) })
}

func (m *meter) begin(measure, subject string, cause Event) *span {
	s := &span{Measure: measure, Subject: subject, At: cause.At, Value: Never, cause: cause}
	m.spans = append(m.spans, s)
	m.open = append(m.open, s)
	return s
}

// decide reports whether an open span is decided after e. It then has its value, or a note that says why it stays Never.
func (m *meter) decide(s *span, e Event) bool {
	var over bool
	switch s.Measure {
	case "merged":
		over = m.cluster.Second == 0
	case "noticed":
		if e.ends(s.cause) { // a later report would be about another fault
			s.Note = "the fault ended before a node reported it"
			return true
		}
		over = e.reportsFault() && s.cause.touches(e.Nodes)
	default:
		s.pending = slices.DeleteFunc(s.pending, func(t *entry) bool { return m.ledger.isDone(t, s.version) })
		if slices.ContainsFunc(s.pending, func(t *entry) bool { return t.dropped }) {
			s.Note = "the job was removed or scaled down while a task was missing"
			return true
		}
		over = len(s.pending) == 0
	}

	if over {
		s.Value = e.At - s.At
	}
	return over
}

// samples returns what the meter has measured, taking the last event as the end of the run.
func (m *meter) samples() []Sample {
	for _, s := range m.open {
		s.Note = "the run ended first"
		if len(s.pending) > 0 {
			s.Note = fmt.Sprintf("the run ended with %d of the tasks missing", len(s.pending))
		}
	}
	var samples []Sample
	for _, s := range m.spans {
		samples = append(samples, s.Sample)
	}

	total := func(measure string, value float64, stillRising bool) {
		s := Sample{Measure: measure, Value: value}
		if stillRising {
			s.Note = "the value was still rising when the run ended"
		}
		samples = append(samples, s)
	}
	total("incomplete", m.incomplete, m.ledger.lost > 0)
	total("task-seconds lost", m.lost, m.ledger.lost > 0)
	if m.cluster.Counted {
		total("task-seconds twice", m.twice, m.cluster.Second > 0)
	}
	for _, job := range m.ledger.jobs() {
		total(experiment.TasksOf+job, float64(m.cluster.Wanted(job)-m.cluster.Missing(job)), false)
	}
	return samples
}
