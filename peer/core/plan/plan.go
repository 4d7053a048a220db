package plan

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Plan returns this node's scheduling actions for all jobs. If the node coordinates a job, it auctions the slots that are unserved,
// must move or are out of date. Otherwise it asks the higher-ranked nodes about slots that have been unserved for too long, and steps
// in if none of them is handling the job.
//
// Plan has no side effects: the same world always yields the same actions.
func Plan(w *world.World) []action.Action {
	var out []action.Action
	for _, j := range w.Jobs {
		if j.Stopped || j.Spec.Replicas == 0 || w.Auctions[j.Spec.Name] {
			continue
		}
		if becomesAwarder(w, j) {
			out = append(out, action.BecomeAwarder{Job: j.Spec.Name, Incarnation: j.Incarnation()})
			continue
		}

		r := &rank{w: w, j: j}
		if todo := planJob(w, j, r); len(todo) > 0 && r.mayAct() {
			out = append(out, todo...)
		}
	}
	return out
}

// planJob returns the scheduling actions for one job, given this node's rank among the job's possible coordinators. The result is
// either a rollback, or at most one auction and one query to the higher-ranked nodes.
func planJob(w *world.World, j *record.Job, r *rank) []action.Action {
	t := tallyOf(w, j, r)
	if w.WhyJobStale(j) != nil {
		t = tally{open: t.open, ask: t.ask} // moves, updates and rollbacks wait for a current view
	}

	if rollback := rollBack(w, j, t); rollback != nil && len(r.higher()) == 0 {
		return []action.Action{*rollback}
	}

	var out []action.Action
	addAuction := func(slots []int, why string, move bool) {
		slots = sameVersionSlots(j, slots)
		out = append(out, action.Auction{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slots: slots, Reason: why, Move: move})
	}

	open := auctionedTogether(w, j, t.open)
	move := auctionedTogether(w, j, t.move)
	update := auctionedTogether(w, j, t.update)

	// MaxParallel limits how many slots change at once. Updates are further held back by new tasks that are still being monitored, and
	// by failures beyond the job's tolerance.
	budget := j.Spec.MaxParallel - t.inMotion
	updateBudget := budget - max(0, t.broken-j.Spec.MayFail(t.wanted)) - t.unproven

	// A job has one auction at a time, so pick the most urgent kind.
	if len(open) > 0 {
		addAuction(open, whyUnserved(w, j, open), false)
	} else if len(t.spare) > 0 {
		out = append(out, spareAuction(w, j, t.spare))
	} else if due := dueMoves(w, j, move, budget); len(due) > 0 {
		addAuction(due, t.whyMove.String(), true)
	} else if due := dueMoves(w, j, update, updateBudget); len(due) > 0 && !j.Spec.Update.Paused && w.WhyNoSecret(j) == nil {
		addAuction(due, "the job has changed", true)
	} else if a := rebalanceAuction(w, j, dueMoves(w, j, t.rebalance, len(t.rebalance))); a != nil {
		out = append(out, *a)
	}

	if len(t.ask) > 0 {
		out = append(out, action.AskHigher{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slots: t.ask, Higher: r.higher()})
	}
	return out
}

// spareAuction returns an auction that starts spare instances for tasks on an unresponsive node. It includes only the slots that have
// the same owner and job version as the first slot.
func spareAuction(w *world.World, j *record.Job, slots []int) action.Auction {
	owner := w.Slots(j.Slot(slots[0])).Owner()
	slots = slices.DeleteFunc(sameVersionSlots(j, slots), func(i int) bool { return w.Slots(j.Slot(i)).Owner() != owner })
	return action.Auction{
		Job: j.Spec.Name, Incarnation: j.Incarnation(), Slots: slots, Move: true, Spare: true,
		Reason: reason.New(reason.SpareForSilent, w.NameOf(owner)).String(),
	}
}

// sameVersionSlots returns the slots that should run the same job version as the first slot. Canaries and stable slots cannot share an
// auction, because nodes bid on a single specification.
func sameVersionSlots(j *record.Job, slots []int) []int {
	held := j.HoldsAtStable(slots[0])
	return slices.DeleteFunc(slices.Clone(slots), func(i int) bool { return j.HoldsAtStable(i) != held })
}

// dueMoves returns the slots that may move now, up to the limit. It skips slots that are backing off after an auction found no node for
// them.
func dueMoves(w *world.World, j *record.Job, slots []int, limit int) []int {
	var out []int
	for _, i := range slots {
		if len(out) >= limit {
			break
		}
		if !w.Now.Before(w.MemoryOf(j.Slot(i)).MoveAt) {
			out = append(out, i)
		}
	}
	return out
}

// whyUnserved joins the distinct reasons why the slots are unserved, for the auction record.
func whyUnserved(w *world.World, j *record.Job, slots []int) string {
	reasons := make([]string, len(slots))
	for n, i := range slots {
		reasons[n] = w.WhyUnserved(j, w.Slots(j.Slot(i))).String()
	}
	slices.Sort(reasons)
	return strings.Join(slices.Compact(reasons), "; ")
}

// maxBoundSlots limits how many slots that are tied to specific nodes go into one auction. Each such slot lists the other slots' nodes
// as excluded, so the auction's size grows quadratically.
const maxBoundSlots = 64

// auctionedTogether returns the subset of a job's slots that can share the next auction.
//
// Slots that are tied to specific nodes go first and separately, because only those nodes are asked. Slots whose volumes have no record
// yet go one at a time: they may share a volume that only one node should create, or an engine may already have it. Slots are skipped
// while a node is about to create one of their volumes.
func auctionedTogether(w *world.World, j *record.Job, slots []int) []int {
	// If two nodes created the same volume, each would end up with different data.
	if len(slots) > 0 && len(j.Spec.BindingVolumes(slots[0])) > 0 {
		pending := pendingVolumes(w, j)
		slots = slices.DeleteFunc(slices.Clone(slots), func(i int) bool {
			return slices.ContainsFunc(j.Spec.BindingVolumes(i), func(name string) bool { return pending[name] })
		})
	}

	tied := slices.DeleteFunc(slices.Clone(slots), func(i int) bool { return w.PreferredNodes(j, j.Slot(i)) == nil })
	switch {
	case len(tied) > 0 && len(j.Spec.BindingVolumes(tied[0])) > 0 && w.BoundNodes(j, j.Slot(tied[0])) == nil:
		// Something other than data ties the slot, such as the owner of its network, so its volumes have no record yet.
		return tied[:1]
	case len(tied) > 0:
		return tied[:min(len(tied), maxBoundSlots)]
	case len(slots) > 0 && len(j.Spec.BindingVolumes(slots[0])) > 0:
		return slots[:1]
	}
	return slots
}

// pendingVolumes returns the names of the volumes that the job's starting tasks are about to use for the first time. The location of
// such a volume is not final, because the node gives it up if the task cannot start.
func pendingVolumes(w *world.World, j *record.Job) map[string]bool {
	out := map[string]bool{}
	for i := range w.Wanted(j) {
		a := w.Slots(j.Slot(i))

		// Consider only up-to-date tasks that are still starting.
		if a == nil || a.State == api.Running || !a.IsCurrent(j) || w.Condition(j, a.Key) != world.Served {
			continue
		}

		for _, name := range j.Spec.BindingVolumes(i) {
			if w.Volumes == nil {
				continue
			}
			if records := w.Volumes(name); len(records) == 0 || records[0].Unused {
				out[name] = true
			}
		}
	}
	return out
}

// rebalanceAuction returns an auction for the first of the given slots that may be rebalanced now, or nil. The node that received the
// user's request ran the same checks, but its table may have been out of date.
func rebalanceAuction(w *world.World, j *record.Job, slots []int) *action.Auction {
	// Wait until the job's tasks have settled. Only the simulator sets the planted bug.
	if len(slots) == 0 || w.WhyUnsettled(j) != nil && w.Bug != planted.RebalancesAtOnce {
		return nil
	}
	for _, i := range slots {
		if k := j.Slot(i); w.WhyStays(j, w.Slots(k)) == nil {
			r := w.MemoryOf(k).Rebalancing
			return &action.Auction{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slots: []int{i}, Reason: r.Why, Move: true, To: r.To}
		}
	}
	return nil
}
