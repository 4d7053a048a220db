// Package witnesstest computes the measures of an experiment by brute force, for tests of the lab. Its input is what was done to the
// cluster and when each program ran. It shares only the type of events with package results, and reads no report of a node.
package witnesstest

import (
	"fmt"
	"math"
	"slices"

	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

var never = math.Inf(1)

// An Execution is one run of a task's program.
type Execution struct {
	Task, Node string
	From, To   float64 // To is infinite if the program outlived the experiment
	Version    int     // how many updates of the job it includes
	Completed  bool
}

// A History is a run of an experiment whose jobs never shrink, and are removed only when complete.
type History struct {
	Events     []results.Event // sorted; only the experiment's own actions are read
	Executions []Execution     // by their start
}

// A task is a task that a step has asked for.
type task struct {
	job, name string
	batch     bool
	submitted float64
}

// Samples returns the values of each measure, in the order of the faults, steps or tasks.
func (h History) Samples() map[string][]float64 {
	samples := map[string][]float64{"moves": {h.moves()}}
	add := func(measure string, value float64) { samples[measure] = append(samples[measure], value) }

	versions := map[string]int{}
	for _, e := range h.Events {
		switch e.What {
		case "lab.kill", "lab.unplug", "lab.freeze", "lab.cut", "lab.restart":
			add("repaired", h.untilEachRuns(e.At, 0, func(t task) bool { return h.isRemovedAt(t, e.At) }))
		case "lab.updated":
			versions[e.Job]++
			fallthrough
		case "lab.asked":
			add("started", h.untilEachRuns(e.At, versions[e.Job], func(t task) bool { return t.job == e.Job && t.submitted <= e.At }))
		case "lab.mend":
			add("merged", h.first(e.At, func(at float64) bool { return h.Duplicates(at) == 0 })-e.At)
		}
	}

	add("task-seconds lost", h.sum(h.lost))
	add("incomplete", h.sum(func(at float64) int { return min(1, h.lost(at)) }))
	add("task-seconds twice", h.sum(h.Duplicates))

	var submissions, completions []float64
	for _, t := range h.tasks() {
		if t.batch {
			add("waiting time", h.waited(t))
			completed := h.first(0, func(at float64) bool { return h.isComplete(t, at) })
			add("response time", completed-t.submitted)
			submissions = append(submissions, t.submitted)
			completions = append(completions, completed)
		}
	}
	if len(submissions) > 0 {
		add("makespan", slices.Max(completions)-slices.Min(submissions))
	}
	return samples
}

func (h History) tasks() (all []task) {
	count, batch := map[string]int{}, map[string]bool{}
	for _, e := range h.Events {
		batch[e.Job] = batch[e.Job] || e.JobType == "batch"
		for ; e.What == "lab.asked" && count[e.Job] < e.Tasks; count[e.Job]++ {
			all = append(all, task{e.Job, fmt.Sprintf("%s.%d", e.Job, count[e.Job]), batch[e.Job], e.At})
		}
	}
	return all
}

func (h History) end() float64 { return h.Events[len(h.Events)-1].At }

// Instants returns all times at which something changes, sorted.
func (h History) Instants() (all []float64) {
	for _, e := range h.Events {
		all = append(all, e.At)
	}
	for _, x := range h.Executions {
		all = append(all, min(x.From, h.end()), min(x.To, h.end()))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// first returns the first time, not before from, at which a condition holds.
func (h History) first(from float64, holds func(at float64) bool) float64 {
	for _, at := range h.Instants() {
		if at >= from && holds(at) {
			return at
		}
	}
	return never
}

// sum integrates a count over the whole run.
func (h History) sum(count func(at float64) int) (total float64) {
	instants := h.Instants()
	for i, next := range instants[1:] {
		total += float64(count(instants[i])) * (next - instants[i])
	}
	return total
}

// Awake returns the nodes that have power and are not frozen at a time.
func (h History) Awake(at float64) (nodes []string) {
	for _, e := range h.Events {
		if e.At > at {
			break
		}
		switch e.What {
		case "lab.ready", "lab.thaw", "lab.boot":
			nodes = append(nodes, e.Nodes...)
		case "lab.kill", "lab.unplug", "lab.freeze":
			nodes = slices.DeleteFunc(nodes, func(n string) bool { return slices.Contains(e.Nodes, n) })
		}
	}
	return nodes
}

func (h History) isCut(a, b string, at float64) (cut bool) {
	for _, e := range h.Events {
		switch {
		case e.At > at:
		case e.What == "lab.mend":
			cut = false
		case slices.Contains(e.Nodes, a) && slices.Contains(e.To, b), slices.Contains(e.Nodes, b) && slices.Contains(e.To, a):
			cut = true
		}
	}
	return cut
}

func (h History) runs(x Execution, at float64) bool {
	return x.From <= at && at < x.To && slices.Contains(h.Awake(at), x.Node)
}

func (h History) isComplete(t task, at float64) bool {
	return slices.ContainsFunc(h.Executions, func(x Execution) bool { return x.Task == t.name && x.Completed && x.To <= at })
}

// has reports whether a task is complete, or runs where a node can reach it.
func (h History) has(node string, t task, version int, at float64) bool {
	return h.isComplete(t, at) || slices.ContainsFunc(h.Executions, func(x Execution) bool {
		return x.Task == t.name && x.Version >= version && h.runs(x, at) && !h.isCut(node, x.Node, at)
	})
}

// isRemovedAt reports whether some node has a task just before a time, and not at that time.
func (h History) isRemovedAt(t task, at float64) bool {
	before := math.Nextafter(at, 0)
	return slices.ContainsFunc(h.Awake(at), func(node string) bool { return h.has(node, t, 0, before) && !h.has(node, t, 0, at) })
}

// untilEachRuns returns how long it takes until each chosen task has been within reach of all nodes.
func (h History) untilEachRuns(from float64, version int, chosen func(task) bool) (longest float64) {
	for _, t := range h.tasks() {
		allHaveIt := func(at float64) bool {
			return !slices.ContainsFunc(h.Awake(at), func(node string) bool { return !h.has(node, t, version, at) })
		}
		if chosen(t) {
			longest = max(longest, h.first(from, allHaveIt)-from)
		}
	}
	return longest
}

// lost counts the tasks that have run and are missing, for each job at the node that lacks most.
func (h History) lost(at float64) (total int) {
	most := map[string]int{}
	for _, node := range h.Awake(at) {
		lacks := map[string]int{}
		for _, t := range h.tasks() {
			hasRun := slices.ContainsFunc(h.Executions, func(x Execution) bool { return x.Task == t.name && x.From <= at })
			if hasRun && !h.has(node, t, 0, at) {
				lacks[t.job]++
				most[t.job] = max(most[t.job], lacks[t.job])
			}
		}
	}

	for _, count := range most {
		total += count
	}
	return total
}

// Duplicates counts the programs that run beside another one of the same task.
func (h History) Duplicates(at float64) int {
	var running []string
	for _, x := range h.Executions {
		if h.runs(x, at) {
			running = append(running, x.Task)
		}
	}
	slices.Sort(running)
	return len(running) - len(slices.Compact(running))
}

func (h History) waited(t task) float64 {
	waiting := func(at float64) int {
		if at < t.submitted || h.has("", t, 0, at) {
			return 0
		}
		return 1
	}
	if waiting(h.end()) > 0 {
		return never
	}
	return h.sum(waiting)
}

// moves counts the starts on another node than where the task ran last.
func (h History) moves() (count float64) {
	for i, x := range h.Executions {
		lastNode, lastRan := x.Node, 0.0
		for _, earlier := range h.Executions[:i] {
			if ran := min(earlier.To, x.From); earlier.Task == x.Task && ran >= lastRan {
				lastNode, lastRan = earlier.Node, ran
			}
		}
		if lastNode != x.Node {
			count++
		}
	}
	return count
}
