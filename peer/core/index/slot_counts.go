package index

import (
	"iter"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file finds jobs by the states and nodes of their slots.

// UnfinishedJobs yields the sorted names of the jobs that have a slot whose state is not final. Such
// a job may be removed or unknown.
func (x *Index) UnfinishedJobs() iter.Seq[string] { return x.unfinished.Keys() }

// AwardedJobs is like UnfinishedJobs, for slots in the state [record.Awarded].
func (x *Index) AwardedJobs() iter.Seq[string] { return x.awarded.Keys() }

// JobsThatMadeRoom is like UnfinishedJobs, for slots that have moved for a waiting task, or have tried to.
func (x *Index) JobsThatMadeRoom() iter.Seq[string] { return x.madeRoom.Keys() }

// JobsOn returns the sorted names of the jobs that have a slot whose owner or old instance is on
// the node. Finished tasks count too.
func (x *Index) JobsOn(node api.NodeID) []string {
	return slices.Collect(x.slotCounts.Get(string(node)).Keys())
}

// updateSlotCounts accounts for a change of a slot's record. Either version may be nil.
func (x *Index) updateSlotCounts(job string, old, next *record.Assignment) {
	if before, after := nodesOf(old), nodesOf(next); before != after {
		x.countSlot(job, before, -1)
		x.countSlot(job, after, 1)
	}

	recount := func(counts *Map[int], matches func(*record.Assignment) bool) {
		before := old != nil && matches(old)
		after := next != nil && matches(next)
		if after && !before {
			addCount(counts, job, 1)
		} else if before && !after {
			addCount(counts, job, -1)
		}
	}
	recount(&x.unfinished, func(task *record.Assignment) bool { return !task.State.Final() })
	recount(&x.awarded, func(task *record.Assignment) bool { return task.State == record.Awarded })
	recount(&x.madeRoom, func(task *record.Assignment) bool { return task.Move.For != "" || task.FailedMoves.Move.For != "" })
}

// nodesOf returns the owner of a slot and the node of its old instance or of a worker that may return. Either may be empty.
func nodesOf(task *record.Assignment) (nodes [2]api.NodeID) {
	if task == nil {
		return nodes
	}

	nodes[0] = task.Owner()
	nodes[1] = task.MovedFrom()
	if task.OldInstance != nil {
		nodes[1] = task.OldInstance.Node
	}
	return nodes
}

// countSlot adjusts the number of a job's slots on the given nodes.
func (x *Index) countSlot(job string, nodes [2]api.NodeID, delta int) {
	for _, node := range nodes {
		if node == "" {
			continue
		}

		counts := x.slotCounts.Get(string(node))
		addCount(&counts, job, delta)
		if counts.Len() == 0 {
			x.slotCounts.Delete(string(node))
		} else {
			x.slotCounts.Set(string(node), counts)
		}
	}
}

// addCount adjusts a counter, and deletes it when it reaches zero.
func addCount(counts *Map[int], key string, delta int) {
	count := counts.Get(key) + delta
	if count <= 0 {
		counts.Delete(key)
		return
	}
	counts.Set(key, count)
}
