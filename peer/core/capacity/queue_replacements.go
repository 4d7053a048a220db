package capacity

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file adds planned replacements to the queue. They come after the unserved slots of their priority and class.

// addReplacements adds a waiter for each replacement whose turn has come. bidJob is never skipped.
func (r QueueRules) addReplacements(queue *Queue, bidJob string) {
	for key := range r.memory {
		turn := r.facts.TurnOf(key)
		if turn == nil || !turn.IsQueued() {
			continue
		}
		job := r.index.Job(key.Job)
		if job == nil || job.Incarnation() != key.Incarnation || !job.WantsSlot(key.Slot) || !r.mayStart(job) {
			continue
		}

		// A task that has stopped since the last tick is in the queue already.
		isSkipped := key.Job != bidJob && r.IsSkipped(key)
		if isSkipped || r.facts.AwaitsNode(job, key) {
			continue
		}

		waiter := r.replacementWaiter(job, key, turn.Cause)
		waiter.target = turn.To
		queue.Waiters = append(queue.Waiters, waiter)
		if first := queue.first[key.Job]; first == nil || waiter.Compare(first) < 0 {
			queue.first[key.Job] = waiter
		}
	}
}

// replacementWaiter returns the queue entry for the replacement of the slot's task.
func (r QueueRules) replacementWaiter(job *record.Job, key record.SlotKey, cause world.Cause) *Waiter {
	return &Waiter{
		Job:       job.VersionForSlot(key.Slot),
		Key:       key,
		Class:     max(ClassOf(&job.Spec), ClassService),
		Replaces:  cause,
		sortsLast: r.assignmentOf(key).State != api.Stopping,
	}
}

// Suits reports whether more capacity on the node could help the waiter.
func (r QueueRules) Suits(node *world.Node, waiter *Waiter) bool {
	if waiter.target != "" && waiter.target != node.ID {
		return false
	}
	if waiter.Replaces == world.CauseMigration {
		return r.facts.IsEligible(node, waiter.Job) // the data follows
	}
	return r.facts.IsSuitable(node, waiter.Job, waiter.Key)
}

// NodesForSecondInstance returns the nodes that need nothing but free capacity to run the replacement of a task while
// that task still runs. The order is random.
func (r QueueRules) NodesForSecondInstance(job *record.Job, task *record.Assignment) []api.NodeID {
	waiter := r.replacementWaiter(job, task.Key, world.CauseUpdate)
	spec := &waiter.Job.Spec
	sharesNetwork := spec.NetworkOf() != "" || slices.Contains(spec.HostNamespaces, "network")
	needsOtherNode := spec.StopFirst() || sharesNetwork || task.AnonymousVolumes != ""

	s := &seating{rules: r}
	var nodes []api.NodeID
	for id, node := range r.nodes {
		if id == task.Owner() && needsOtherNode {
			continue
		}
		if s.canRun(node, waiter) {
			nodes = append(nodes, id)
		}
	}
	return nodes
}

// ExpectsCapacity reports whether one of the nodes will have the needed capacity without preemption: once its batch
// tasks have finished, and its old instances and unwanted tasks have stopped.
func (r QueueRules) ExpectsCapacity(need api.Resources, nodes []api.NodeID) bool {
	ending := r.sumExpectedCapacity(-api.MaxPriority).ending
	return slices.ContainsFunc(nodes, func(id api.NodeID) bool {
		free := r.nodes[id].Capacity.Sub(r.index.Reserved[id].Resources) // old instances are not in Reserved
		return need.Fits(free.Add(ending[id]))
	})
}
