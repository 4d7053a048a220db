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

// Plan returns what this node should do about the slots of all jobs. As the coordinator of a job it auctions the slots that
// are unserved, have to move or are out of date. As a lower rank it asks the higher ranks about slots that have been
// unserved for too long, and steps in if they are silent.
//
// Plan changes nothing: called again with the same world, it returns the same actions.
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

// planJob returns the actions for the job j, for which this node has the rank r: a rollback, or else at most one auction
// and one request to the higher ranks.
func planJob(w *world.World, j *record.Job, r *rank) []action.Action {
	t := tallyOf(w, j, r)
	if w.WhyJobStale(j) != nil {
		t = tally{open: t.open, ask: t.ask} // moves, updates and rollbacks wait
	}

	if back := rollBack(w, j, t); back != nil && len(r.higher()) == 0 {
		return []action.Action{*back}
	}

	var out []action.Action
	auction := func(slots []int, why string, move bool) {
		slots = ofOneVersion(j, slots)
		out = append(out, action.Auction{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slots: slots, Reason: why, Move: move})
	}

	open := auctionedTogether(w, j, t.open)
	move := auctionedTogether(w, j, t.move)
	update := auctionedTogether(w, j, t.update)
	budget := j.Spec.MaxParallel - t.inMotion
	updateBudget := budget - max(0, t.broken-j.Spec.MayFail(t.wanted)) - t.unproven

	if len(open) > 0 {
		auction(open, whyUnserved(w, j, open), false)
	} else if len(t.spare) > 0 {
		out = append(out, spareAuction(w, j, t.spare))
	} else if due := dueMoves(w, j, move, budget); len(due) > 0 {
		auction(due, t.whyMove.String(), true)
	} else if due := dueMoves(w, j, update, updateBudget); len(due) > 0 && !j.Spec.Update.Paused && w.WhyNoSecret(j) == nil {
		auction(due, "the job has changed", true)
	} else if a := rebalanced(w, j, dueMoves(w, j, t.rebalance, len(t.rebalance))); a != nil {
		out = append(out, *a)
	}

	if len(t.ask) > 0 {
		out = append(out, action.AskHigher{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slots: t.ask, Higher: r.higher()})
	}
	return out
}

// spareAuction returns the auction of spares for those of the slots that are on the same silent node as the first.
func spareAuction(w *world.World, j *record.Job, slots []int) action.Auction {
	owner := w.Slots(j.Slot(slots[0])).Owner()
	slots = slices.DeleteFunc(ofOneVersion(j, slots), func(i int) bool { return w.Slots(j.Slot(i)).Owner() != owner })
	return action.Auction{
		Job: j.Spec.Name, Incarnation: j.Incarnation(), Slots: slots, Move: true, Spare: true,
		Reason: reason.New(reason.SpareForSilent, w.NameOf(owner)).String(),
	}
}

// ofOneVersion returns those of the slots that want the same version of j as the first, since nodes bid for one specification.
func ofOneVersion(j *record.Job, slots []int) []int {
	held := j.Holds(slots[0])
	return slices.DeleteFunc(slices.Clone(slots), func(i int) bool { return j.Holds(i) != held })
}

// dueMoves picks at most limit of the slots to move. It passes over those that no node took a short while ago.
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

// whyUnserved sums up why these slots of j are unserved, for the record of their auction.
func whyUnserved(w *world.World, j *record.Job, slots []int) string {
	words := make([]string, len(slots))
	for n, i := range slots {
		words[n] = w.WhyUnserved(j, w.Slots(j.Slot(i))).String()
	}
	slices.Sort(words)
	return strings.Join(slices.Compact(words), "; ")
}

// maxBoundSlots is how many slots that are tied to nodes go into one auction. Each of them lists the nodes of all the
// others as barred, so the auction grows with the square of their number.
const maxBoundSlots = 64

// auctionedTogether picks those of the slots of j that can go into one auction. Slots that are tied to nodes come first and
// without others, since only those nodes are asked. Slots with volumes that have no record yet go one at a time: they may
// share a volume, which only one node should create, or some engine may have it already. While a node is about to create
// such a volume, they wait.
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

// pendingVolumes returns the names of the volumes that no task has used yet, and that nodes are about to use for tasks of
// j. If such a task cannot start, its node gives the volume up.
func pendingVolumes(w *world.World, j *record.Job) map[string]bool {
	out := map[string]bool{}
	for i := range w.Wanted(j) {
		a := w.Slots(j.Slot(i))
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

// rebalanced returns the auction for the first of the slots that may be rebalanced now, or nil. The node that took the request has made
// the same checks, but its table may be older.
func rebalanced(w *world.World, j *record.Job, slots []int) *action.Auction {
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
