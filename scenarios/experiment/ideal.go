package experiment

import (
	"fmt"
	"math"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// An IdealTask is a task that is submitted to the [IdealQueue]. Times are in seconds.
type IdealTask struct {
	Job       *api.Job // for the task's size and constraints
	Submitted float64
	Duration  float64 // infinite for a task of a service
}

// A NodeChange is the time at which a node becomes available, or is lost with its tasks.
type NodeChange struct {
	At   float64
	Node string
	Up   bool
}

// An IdealOutcome is what the [IdealQueue] made of a task, in seconds.
type IdealOutcome struct {
	Waited    float64 // the time in the queue, including that after the loss of its node
	Responded float64 // from submission to completion; infinite if the task never completes
}

// CheckIdeal returns an error if the case has something that the [IdealQueue] does not model.
func (c Case) CheckIdeal() error {
	priorities := map[int]bool{}
	for _, s := range c.Steps {
		if slices.Contains([]string{"update", "scale", "remove", "cut", "drain", "rebalance"}, s.Do) {
			return fmt.Errorf("the ideal queue does not model the step %s (line %d)", s.Do, s.Line)
		}
		if !s.startsJobs() {
			continue
		}

		job := s.NewJob(Sandbox{})
		priorities[job.Priority] = true
		switch {
		case job.Type == api.BatchJob && s.Duration == 0:
			return fmt.Errorf("the ideal queue needs the duration of %s (line %d)", s.Job, s.Line)
		case len(priorities) > 1:
			return fmt.Errorf("the ideal queue does not model different priorities (line %d)", s.Line)
		case job.Type == api.GlobalJob || job.MaxPerNode > 0 || job.Schedule != "":
			return fmt.Errorf("the ideal queue does not model global jobs, max_per_node or schedules (line %d)", s.Line)
		}
	}
	return nil
}

// IdealQueue computes what a central scheduler without any delay would do: it knows of each arrival, exit and lost node at once, and starts
// tasks in no time. It always starts the oldest task that fits, on the node with most free CPUs. A task that loses its node keeps its
// place in the queue, and starts from the beginning.
//
// Tasks and changes must be sorted by time. A machine is down until its first change. The outcomes are in the order of the tasks.
func IdealQueue(machines []Machine, changes []NodeChange, tasks []IdealTask) []IdealOutcome {
	q := idealQueue{machines: machines, tasks: tasks, free: map[string]api.Resources{}}
	q.outcomes = slices.Repeat([]IdealOutcome{{Responded: math.Inf(1)}}, len(tasks))

	for submitted := 0; ; {
		next := math.Inf(1)
		if submitted < len(tasks) {
			next = tasks[submitted].Submitted
		}
		if len(changes) > 0 {
			next = min(next, changes[0].At)
		}
		for _, a := range q.running {
			next = min(next, a.ends)
		}

		for _, task := range q.waiting {
			q.outcomes[task].Waited += next - q.now
		}
		if math.IsInf(next, 1) {
			return q.outcomes
		}
		q.now = next

		q.complete()
		for ; len(changes) > 0 && changes[0].At <= q.now; changes = changes[1:] {
			q.apply(changes[0])
		}
		for ; submitted < len(tasks) && tasks[submitted].Submitted <= q.now; submitted++ {
			q.waiting = append(q.waiting, submitted)
		}
		q.waiting = slices.DeleteFunc(q.waiting, q.start)
	}
}

// An idealQueue is the state of [IdealQueue] at one time. It refers to tasks by their indexes.
type idealQueue struct {
	machines []Machine
	tasks    []IdealTask
	outcomes []IdealOutcome

	now     float64
	free    map[string]api.Resources // of the nodes that are up
	waiting []int                    // oldest first
	running []idealAttempt
}

type idealAttempt struct {
	task int
	node string
	ends float64
}

// complete frees the capacity of the tasks that end now.
func (q *idealQueue) complete() {
	q.running = slices.DeleteFunc(q.running, func(a idealAttempt) bool {
		if a.ends > q.now {
			return false
		}
		task := q.tasks[a.task]
		q.outcomes[a.task].Responded = q.now - task.Submitted
		q.free[a.node] = q.free[a.node].Add(task.Job.Resources)
		return true
	})
}

// apply adds a node, or removes it and returns its tasks to the queue.
func (q *idealQueue) apply(change NodeChange) {
	if change.Up {
		_, wasUp := q.free[change.Node]
		i := slices.IndexFunc(q.machines, func(m Machine) bool { return m.Name == change.Node })
		if !wasUp && i >= 0 {
			q.free[change.Node] = q.machines[i].Size
		}
		return
	}

	delete(q.free, change.Node)
	q.running = slices.DeleteFunc(q.running, func(a idealAttempt) bool {
		if a.node == change.Node {
			q.waiting = append(q.waiting, a.task)
		}
		return a.node == change.Node
	})
	slices.Sort(q.waiting)
}

// start starts a task if a node has capacity for it, and reports whether it did.
func (q *idealQueue) start(task int) bool {
	job := q.tasks[task].Job
	best := ""
	for _, m := range q.machines {
		free, up := q.free[m.Name]
		better := best == "" || free.CPUs > q.free[best].CPUs
		if up && better && job.Resources.Fits(free) && m.Suits(*job) {
			best = m.Name
		}
	}
	if best == "" {
		return false
	}

	q.free[best] = q.free[best].Sub(job.Resources)
	q.running = append(q.running, idealAttempt{task, best, q.now + q.tasks[task].Duration})
	return true
}
