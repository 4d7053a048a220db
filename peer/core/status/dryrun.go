package status

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// PlannedSlots lists the job's wanted slots for a dry run, each with the action that would be taken: "keep", "move" or "create".
func PlannedSlots(w *world.World, j *record.Job) []api.PlanSlot {
	var out []api.PlanSlot
	for i := range w.Wanted(j) {
		k := j.Slot(i)
		s := api.PlanSlot{Task: k.String(), Action: "keep"}
		condition := w.Condition(j, k)
		if a := w.Slots(k); condition != world.Unserved {
			s.From, s.FromName = a.Owner(), w.NameOf(a.Owner())
			if condition == world.Served && !a.IsCurrent(j) {
				s.Action, s.Reason = "move", "the job has changed"
			} else if why := w.WhyMove(j, a); condition == world.Served && why != nil {
				s.Action, s.Reason = "move", why.String()
			} else {
				s.Node, s.NodeName = s.From, s.FromName
			}
		} else {
			s.Action = "create"
		}
		out = append(out, s)
	}
	return out
}

// SlotsToStop lists the tasks that a dry run of the job would stop. These are active tasks on live nodes that belong to another incarnation
// of the job, or to a slot that is no longer wanted.
func SlotsToStop(w *world.World, j *record.Job) []api.PlanSlot {
	var out []api.PlanSlot
	for k, a := range w.Index.Slots[j.Spec.Name] {
		if !a.State.Final() && (k.Incarnation != j.Incarnation() || !w.Wants(j, k.Slot)) && w.Node(a.Owner()).Alive {
			out = append(out, api.PlanSlot{Task: k.String(), Action: "stop", From: a.Owner(), FromName: w.NameOf(a.Owner())})
		}
	}

	// Compare lengths first, so that web.2 sorts before web.10.
	slices.SortFunc(out, func(a, b api.PlanSlot) int {
		return cmp.Or(cmp.Compare(len(a.Task), len(b.Task)), cmp.Compare(a.Task, b.Task))
	})
	return out
}

// FillPlan writes the result of a dry-run auction into job.Plan. Each slot to be created or moved gets the node that would take it, or the
// reason why no node would.
func FillPlan(w *world.World, job api.Job, result bidding.Result) {
	bySlot := map[string]*api.PlanSlot{}
	for i := range job.Plan.Slots {
		if s := &job.Plan.Slots[i]; s.Action == "create" || s.Action == "move" {
			bySlot[s.Task] = s
		}
	}

	name := func(slot int) string { return record.SlotKey{Job: job.Name, Slot: slot}.String() }
	for _, placed := range result.Placed {
		s := bySlot[name(placed.Slot)]
		s.Node = placed.Node
		s.NodeName = w.NameOf(placed.Node)
		s.Score = placed.Score
		s.StopFirst = placed.StopFirst
		if placed.Preemption != nil {
			s.Reason = reason.Join(s.Reason, placed.Preemption.String())
		}
	}

	for _, unplaced := range result.Unplaced {
		bySlot[name(unplaced.Slot)].Reason = unplaced.Why
	}
}
