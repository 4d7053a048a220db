package plan

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// mayAct reports whether this node may schedule the job. The first node in the job's ranking is its coordinator, and
// the others are fallbacks.
func mayAct(w *world.World, job *record.Job) bool {
	rank := w.OwnRank(job)
	if !rank.Ranked {
		return false // this node is starting or leaving
	}
	if rank.HasHigher(1) || rank.Alone {
		return true
	}

	// A coordinator that has just become ready waits. Its predecessor may not know about it yet, or may still be running
	// an auction, and both nodes would assign the same task.
	self := w.Node(w.Self)
	return !self.JustStarted
}

// The top firstRanks nodes ask about an unserved slot without extra delay. Each further rank waits delayPerRank longer.
const (
	firstRanks   = 8
	delayPerRank = 2 * time.Second
)

// isTurnToAsk reports whether this node has waited long enough to ask the higher ranks about an
// unserved slot. Without this staggering, hundreds of nodes could query an overloaded coordinator,
// time out, and all step in.
func isTurnToAsk(w *world.World, vacancy *world.Vacancy, rank *world.OwnRank) bool {
	overdue := w.Now.Sub(vacancy.Since) - vacancy.StepInDelay
	if overdue < 0 || w.Now.Before(vacancy.NextQueryAt) {
		return false
	}

	ranksDue := firstRanks + int(overdue/delayPerRank)
	return !rank.HasHigher(ranksDue)
}

// stepInAfter is how long a node keeps asking higher ranks that are connected but silent, before it steps in.
const stepInAfter = 2 * MinStepInDelay

// shouldStepIn reports whether this node should place a task itself, although other nodes are ahead of it in
// line. That requires that they were asked, and that none confirmed that it will place the task.
func shouldStepIn(w *world.World, vacancy *world.Vacancy, rank *world.OwnRank) bool {
	if !vacancy.StepIn {
		return false
	}
	if w.Now.Sub(vacancy.StepInSince) >= stepInAfter {
		return true
	}

	// Until that timeout, wait for any node that is still connected. It may just be slow, and placing the slot twice
	// would add work to nodes that are already behind.
	return rank.AllHigher(func(id api.NodeID) bool { return w.Node(id).Unsynced })
}

// higherRanksAreNew reports whether this node is active while all higher-ranked nodes have just started and are not
// scheduling yet. If so, this node immediately replaces the tasks of failed nodes, at the risk that a new node does the
// same and a task briefly runs twice. Slots that never ran wait for the new nodes, because many nodes may join while a
// job is being placed.
func higherRanksAreNew(w *world.World, rank *world.OwnRank) bool {
	if !rank.HasHigher(1) || w.Node(w.Self).JustStarted {
		return false
	}
	return rank.AllHigher(func(id api.NodeID) bool { return w.Node(id).JustStarted })
}

// mayMove reports whether this node is responsible for moving and updating a job's running tasks, given its
// rank. This work is not urgent, so it is left to the coordinator without checking on it. Nodes that are
// reachable only by gossip are skipped, because their other connections may be permanently broken. If two nodes move
// the same slot, it briefly has two instances.
func mayMove(w *world.World, rank *world.OwnRank) bool {
	return rank.AllHigher(func(id api.NodeID) bool { return w.Node(id).GossipOnly })
}

// startsSpares reports whether this node is responsible for starting spare instances for a job's tasks on unresponsive
// nodes. The duty falls to the highest-ranked node that is itself responsive.
func startsSpares(w *world.World, rank *world.OwnRank) bool {
	return rank.AllHigher(func(id api.NodeID) bool { return w.Node(id).IsSilent() })
}

// skipSilentAfter is how long a higher rank must have been silent before it is passed over.
const skipSilentAfter = 2 * time.Second

// skipsSilentRanks reports whether this node replaces a failed node's stateless service task without
// asking the higher ranks. When machines die together, gossip declares them failed one by one, and
// the coordinator may be the last. The task may be nil.
func skipsSilentRanks(w *world.World, job *record.Job, task *record.Assignment, rank *world.OwnRank) bool {
	ownerLost := task != nil && task.State.Live() && !w.Node(task.Owner()).Alive
	if !ownerLost || job.Spec.Type != api.ServiceJob {
		return false
	}

	return rank.AllHigher(func(id api.NodeID) bool {
		silentFor := w.Now.Sub(w.Node(id).SilentSince)
		return w.ShouldRouteAround(job, task.Key, id) && silentFor >= skipSilentAfter
	})
}

// shouldBecomeAwarder is for a job whose tasks must never start twice. Only one node, the awarder, may assign such
// tasks. It reports whether this node should take over that role, because it is vacant and a task waits.
func shouldBecomeAwarder(w *world.World, job *record.Job) bool {
	if !w.MayReplaceAwarder(job) {
		return false
	}
	if w.IsDue(job) {
		return false // the node that begins the next run becomes its awarder
	}

	for slot := range w.DesiredSlots(job) {
		if w.Condition(job, job.Slot(slot)) == world.Unserved {
			return true
		}
	}
	return false
}
