package results

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// A Task is the history of one task in a run. Times are in seconds, as in an [Event].
type Task struct {
	Job  string
	Name string // such as web.0; for a global job, such as logs.n1
	Type api.JobType

	Submitted float64
	Started   float64 // when it first ran, or Never
	Ended     float64 // when it completed, or Never
	Waited    float64 // for how long it was wanted and ran nowhere; Never if its last wait did not end
}

// Tasks returns the tasks of a run in the order of their submission. The events are sorted.
func Tasks(events []Event) []Task { return meterOf(events).ledger.list() }

// taskSamples returns the waiting times, response times and makespan of the batch tasks. Other tasks have a waiting time only in a run
// without batch tasks, so that a service in the background does not lower the mean of a queue.
func taskSamples(tasks []Task) (samples []Sample) {
	add := func(measure, subject string, at, value float64, whyNever string) {
		s := Sample{Measure: measure, Subject: subject, At: at, Value: value}
		if value == Never {
			s.Note = whyNever
		}
		samples = append(samples, s)
	}

	hasBatch := slices.ContainsFunc(tasks, func(t Task) bool { return t.Type == api.BatchJob })
	first, last := Never, 0.0
	for _, t := range tasks {
		if hasBatch && t.Type != api.BatchJob {
			continue
		}
		add(experiment.WaitingTime, t.Name, t.Submitted, t.Waited, "the task was still waiting at the end")
		if t.Type == api.BatchJob {
			add(experiment.ResponseTime, t.Name, t.Submitted, t.Ended-t.Submitted, "the task did not complete")
			first = min(first, t.Submitted)
			last = max(last, t.Ended)
		}
	}

	if first != Never {
		add(experiment.Makespan, "", first, last-first, "a batch task did not complete")
	}
	return samples
}

// A ledger keeps the history of each task while the events of a run are applied to a cluster.
type ledger struct {
	cluster *Cluster
	all     []*entry            // in the order of their submission
	wanted  map[string][]*entry // by job
	latest  map[slot]*entry     // includes the tasks that are no longer wanted
	lostOf  map[string]int      // by job: how many tasks have run before, and are missing now
	lost    int                 // the sum of lostOf
}

// An entry is a task of a [ledger].
type entry struct {
	Task
	slot    slot
	updated float64 // the time up to which Waited is summed
	waiting bool
	dropped bool // the task is no longer wanted
}

func newLedger(c *Cluster) *ledger {
	return &ledger{cluster: c, wanted: map[string][]*entry{}, latest: map[slot]*entry{}, lostOf: map[string]int{}}
}

// jobs returns the names of all jobs, including removed ones, sorted.
func (l *ledger) jobs() []string { return slices.Sorted(maps.Keys(l.wanted)) }

// update brings the ledger up to date after the cluster has applied e.
func (l *ledger) update(e Event) {
	_, known := l.wanted[e.Job]
	switch {
	case e.What == LabAsked, known && e.What == LabUpdated, known && e.What == LabRemoved:
		l.enter(e.Job, e.At)
		l.observe(e.Job, e.At)
	case known:
		l.observe(e.Job, e.At)
	case strings.HasPrefix(e.What, "lab."):
		for _, job := range l.jobs() {
			l.enter(job, e.At)
			l.observe(job, e.At)
		}
	}
}

// enter adds entries for the new tasks of a job, and drops those that are no longer wanted.
func (l *ledger) enter(job string, now float64) {
	before := map[slot]*entry{}
	for _, t := range l.wanted[job] {
		before[t.slot] = t
		t.dropped = true
	}

	l.wanted[job] = nil
	for _, s := range l.cluster.slots(job) {
		t := before[s]

		// The task of a global job is not wanted while its node is frozen, but is still the same task afterwards.
		if t == nil && s.node != "" && l.cluster.serves(s, anywhere, anyInstance) {
			t = l.latest[s]
		}

		runsAgain := t != nil && t.Ended != Never && !l.cluster.isComplete(s) // after an update of a batch job
		if t == nil || runsAgain {
			kind := cmp.Or(l.cluster.jobs[job].kind, api.ServiceJob)
			t = &entry{slot: s, Job: job, Name: s.String(), Type: kind, Submitted: now, Started: Never, Ended: Never}
			l.all = append(l.all, t)
			l.latest[s] = t
		}
		t.dropped = false
		l.wanted[job] = append(l.wanted[job], t)
	}
}

// observe records which tasks of a job run now.
func (l *ledger) observe(job string, now float64) {
	var started []slot
	for _, t := range l.wanted[job] {
		if t.waiting {
			t.Waited += now - t.updated
		}
		t.updated = now
		t.waiting = !l.cluster.serves(t.slot, anywhere, anyInstance)

		if !t.waiting {
			t.Started = min(t.Started, now)
		}
		if l.cluster.isComplete(t.slot) {
			t.Ended = min(t.Ended, now)
		}
		if t.Started != Never {
			started = append(started, t.slot)
		}
	}

	lost := l.cluster.missing(started, anyInstance)
	l.lost += lost - l.lostOf[job]
	l.lostOf[job] = lost
}

// cutOff returns the tasks that run, each with the nodes that cannot reach it.
func (l *ledger) cutOff() map[*entry][]string {
	nodes := map[*entry][]string{}
	for _, t := range l.all {
		if !t.dropped && !t.waiting {
			nodes[t] = l.cluster.lacking(t.slot)
		}
	}
	return nodes
}

// removedSince returns the tasks that some node has lost since cutOff returned before.
func (l *ledger) removedSince(before map[*entry][]string) (removed []*entry) {
	for t, cutOff := range before {
		isNew := func(node string) bool { return !slices.Contains(cutOff, node) }
		if slices.ContainsFunc(l.cluster.lacking(t.slot), isNew) {
			removed = append(removed, t)
		}
	}
	return removed
}

// isDone reports whether a repair or start no longer waits for a task, because all nodes reach it in that version or a later one.
func (l *ledger) isDone(t *entry, version int) bool {
	if t.dropped {
		return t.leftWithItsNode(l.cluster)
	}
	return !t.waiting && l.cluster.missing([]slot{t.slot}, func(o instance) bool { return o.version >= version }) == 0
}

// leftWithItsNode reports whether t belongs to a global job, and was dropped because its node is down, frozen or draining.
func (t *entry) leftWithItsNode(c *Cluster) bool {
	return t.dropped && t.Type == api.GlobalJob && c.jobs[t.Job] != nil
}

// list returns all tasks, taking the last event as the end of the run.
func (l *ledger) list() (tasks []Task) {
	for _, t := range l.all {
		task := t.Task
		if t.waiting && !t.leftWithItsNode(l.cluster) {
			task.Waited = Never
		}
		tasks = append(tasks, task)
	}
	return tasks
}
