// Package room finds the few moves after which a task fits that fits nowhere now.
//
// Spreading leaves a little free capacity on every node, and none for a large task. [Cluster.Plan]
// looks for one node whose tasks can make way. It does no I/O, and the same cluster always gives
// the same plan. Real nodes, orch rebalance and orch simulate all use it.
package room

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

// MaxMoves is how many tasks may move for one waiting task.
const MaxMoves = 4

// maxSteps bounds the search for a plan of one length, and maxStepsOnNode keeps one node from using up
// those steps. Each step visits all nodes. Only nodes with dozens of different tasks reach the limits.
const (
	maxSteps       = 2048
	maxStepsOnNode = 256
)

// A Cluster is a list of nodes. Among equal nodes, the earlier one is chosen.
type Cluster []*Node

// A Node is what a plan needs to know of one node.
type Node struct {
	ID         api.NodeID
	Free       api.Resources // negative if the node is overcommitted
	Unreserved api.Bytes     // the memory in use beyond reservations
	Tasks      []Task        // the tasks that may move
}

// Add accounts for a new task of the job on the node. The task is not listed as movable.
func (n *Node) Add(job *Job) {
	n.Free = n.Free.Sub(job.Needs)
	job.Count(n, 1)
}

// A Task is a running task that may move.
type Task struct {
	Job    *Job
	Slot   int
	Excess api.Bytes // the memory that the task uses beyond its reservation
}

// A Job has what the tasks of one service share.
type Job struct {
	Name   string
	Needs  api.Resources
	Spread bidding.Spread // counts all tasks of the job; its maps must not be nil

	ZoneOf  func(*Node) string
	Accepts func(*Node) bool // whether the node may get another task of the job, if it has the capacity
}

// Count adds delta to the number of the job's tasks on the node.
func (j *Job) Count(node *Node, delta int) {
	j.Spread.Nodes[node.ID] += delta
	j.Spread.Zones[j.ZoneOf(node)] += delta
}

// A Move takes a task to another node.
type Move struct {
	Task     Task
	From, To *Node
}

// Fits reports whether the target accepts the task, and has the capacity and the unused memory for it.
func (m Move) Fits() bool {
	job := m.Task.Job
	if m.To == m.From || !job.Needs.Fits(m.To.Free) {
		return false
	}
	shortfall := bidding.Shortfall(job.Needs.Memory+m.Task.Excess, m.To.Free.Memory-m.To.Unreserved)
	return shortfall == 0 && job.Accepts(m.To)
}

// Standings returns how an auction of the task would rank its node and the target.
func (m Move) Standings() (from, to bidding.Standing) {
	job := m.Task.Job
	job.Count(m.From, -1)
	defer job.Count(m.From, 1)
	return job.Spread.Standing(m.From.ID, job.ZoneOf(m.From)), job.Spread.Standing(m.To.ID, job.ZoneOf(m.To))
}

// stacks reports whether the task would share its node or zone with more replicas than it does now.
func (m Move) stacks() bool {
	from, to := m.Standings()
	return to.NodeTasks > from.NodeTasks || to.ZoneTasks > from.ZoneTasks
}

// Apply changes the nodes and the job as if the move had been made.
func (m Move) Apply() {
	m.Task.transfer(m.From, m.To)
	m.From.Tasks = slices.DeleteFunc(m.From.Tasks, func(t Task) bool { return t == m.Task })
	m.To.Tasks = append(m.To.Tasks, m.Task)
}

// transfer moves the task's resources and counts, but leaves the lists of tasks as they are.
func (t Task) transfer(from, to *Node) {
	from.Free = from.Free.Add(t.Job.Needs)
	from.Unreserved -= t.Excess
	t.Job.Count(from, -1)

	to.Free = to.Free.Sub(t.Job.Needs)
	to.Unreserved += t.Excess
	t.Job.Count(to, 1)
}

// Plan returns the candidate on which the fewest moves make room for a task of the job, and those moves in
// order. All moved tasks fit elsewhere, and none joins more replicas than it leaves. The node is nil
// if that takes more than limit moves. Plan leaves the cluster as it was.
func (c Cluster) Plan(job *Job, candidates []*Node, limit int) (*Node, []Move) {
	// As in an auction, a node that has a replica of the job comes last.
	var apart, beside []*Node
	for _, node := range candidates {
		if job.Spread.Apart && job.Spread.Nodes[node.ID] > 0 {
			beside = append(beside, node)
		} else {
			apart = append(apart, node)
		}
	}

	if node, moves := c.shortestPlan(job.Needs, apart, limit); node != nil {
		return node, moves
	}
	return c.shortestPlan(job.Needs, beside, limit)
}

// shortestPlan implements [Cluster.Plan] for candidates that are equally good for the task. It reorders them.
func (c Cluster) shortestPlan(need api.Resources, candidates []*Node, limit int) (*Node, []Move) {
	// The node that lacks the least comes first, so that a node which tasks have begun to leave remains the choice.
	slices.SortStableFunc(candidates, func(a, b *Node) int {
		return cmp.Compare(bidding.CoveredFraction(need, b.Free), bidding.CoveredFraction(need, a.Free))
	})

	var mostFree api.Resources
	for _, node := range c {
		mostFree = mostFree.Max(node.Free)
	}

	for length := range limit + 1 {
		steps := 0
		for _, source := range candidates {
			s := search{cluster: c, source: source, need: need}
			if s.extend(source.largestFirst(need, mostFree), length) {
				return source, s.moves
			}

			steps += s.steps
			if steps >= maxSteps {
				break
			}
		}
	}
	return nil, nil
}

// largestFirst returns the node's tasks that need no more than the limit, sorted by how much they
// free of what the node lacks.
func (n *Node) largestFirst(need, limit api.Resources) []Task {
	lack := need.Sub(n.Free)
	tasks := slices.DeleteFunc(slices.Clone(n.Tasks), func(t Task) bool { return !t.Job.Needs.Fits(limit) })
	slices.SortStableFunc(tasks, func(a, b Task) int {
		return cmp.Compare(bidding.CoveredFraction(lack, b.Job.Needs), bidding.CoveredFraction(lack, a.Job.Needs))
	})
	return tasks
}

// A search tries the combinations of one node's tasks and their targets.
type search struct {
	cluster Cluster
	source  *Node
	need    api.Resources
	moves   []Move
	steps   int
}

// extend reports whether moving at most that many of the tasks frees enough, and appends those moves.
func (s *search) extend(tasks []Task, limit int) bool {
	if s.need.Fits(s.source.Free) {
		return true
	}

	for i, task := range tasks {
		if s.steps >= maxStepsOnNode || !s.maySuffice(tasks[i:], limit) {
			return false
		}
		s.steps++

		// The remaining moves can be in the way on at most limit-1 targets.
		for _, target := range s.tightestTargets(task, limit) {
			s.moves = append(s.moves, Move{Task: task, From: s.source, To: target})
			task.transfer(s.source, target)
			found := s.extend(tasks[i+1:], limit-1)
			task.transfer(target, s.source)
			if found {
				return true
			}
			s.moves = s.moves[:len(s.moves)-1]
		}
	}
	return false
}

// maySuffice reports false if no choice of that many tasks can free enough.
func (s *search) maySuffice(tasks []Task, count int) bool {
	var largest, all api.Resources
	for _, task := range tasks {
		largest = largest.Max(task.Job.Needs)
		all = all.Add(task.Job.Needs)
	}

	most := api.Resources{CPUs: largest.CPUs * api.CPUs(count), Memory: largest.Memory * api.Bytes(count)}
	lack := s.need.Sub(s.source.Free)
	return lack.Fits(most) && lack.Fits(all)
}

// tightestTargets returns at most count nodes that can take the task. Those with the least free capacity
// come first, so that larger gaps remain for larger tasks.
func (s *search) tightestTargets(task Task, count int) []*Node {
	var targets []*Node
	for _, node := range s.cluster {
		place := len(targets)
		for place > 0 && node.CompareFree(targets[place-1]) < 0 {
			place--
		}

		move := Move{Task: task, From: s.source, To: node}
		if place < count && move.Fits() && !move.stacks() {
			targets = slices.Insert(targets, place, node)
			targets = targets[:min(count, len(targets))]
		}
	}
	return targets
}

// CompareFree orders nodes by their free CPUs, and then by their free memory.
func (n *Node) CompareFree(other *Node) int {
	return cmp.Or(cmp.Compare(n.Free.CPUs, other.Free.CPUs), cmp.Compare(n.Free.Memory, other.Free.Memory))
}
