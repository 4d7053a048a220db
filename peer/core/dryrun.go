package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// DryRun returns a job as a change would make it, with a plan of what would happen to its tasks,
// and the lot of an auction that asks which nodes would take them. FillInOfWorld adds these nodes to the
// plan.
func (c *Core) DryRun(ch Change, now time.Time) (api.Job, bidding.Lot, error) {
	next, err := c.Editor().Next(ch, now)
	if err != nil {
		return api.Job{}, bidding.Lot{}, err
	}
	old, plan := c.index.Jobs[ch.Name], &api.Plan{Action: "update", Slots: []api.PlanSlot{}}
	switch {
	case next == nil:
		next, plan.Action = old, "unchanged"
	case old == nil || old.Removed:
		plan.Action = "create"
	case next.Incarnation() != old.Incarnation():
		plan.Action = "replace"
	}
	w := c.world(now)
	var runs *api.Status
	if next.Lifecycle().Scheduled {
		runs = statusOfWorld(w, next)
	}
	if next.Timer.Waits { // say where the tasks of its first run would be
		first := *next
		first.Timer.Waits, next = false, &first
	}
	plan.Slots = append(append(plan.Slots, stoppedOfWorld(w, next)...), plannedOfWorld(w, next)...) // an empty list, not nil
	job := *next.AsRead()
	job.ETag, job.Plan, job.Status = "", plan, runs
	if old != nil && !old.Removed {
		job.ETag = old.ETag
	}
	a := action.Auction{Job: ch.Name, Incarnation: next.Incarnation(), Reason: "dry run"}
	for _, s := range plan.Slots {
		if s.Action == "create" || s.Action == "move" {
			id, _ := api.ParseTaskID(s.Task) // planned made the id
			a.Slots = append(a.Slots, id.Index)
		}
	}
	lot := c.emptyLot(w, next, a)
	lot.Dry = true
	holders := w.PreferredNodesOf(next, a.Slots)
	for _, i := range a.Slots {
		lot.Slots = append(lot.Slots, c.lotSlot(w, next, i, holders, a.Reason))
	}
	return job, lot, nil
}

// stoppedOfWorld lists the slots that run and that j does not want.
func stoppedOfWorld(w *world.World, j *record.Job) []api.PlanSlot {
	var out []api.PlanSlot
	for k, a := range w.Index.Slots[j.Spec.Name] {
		if !a.State.Final() && (k.Incarnation != j.Incarnation() || !w.Wants(j, k.Slot)) && w.Node(a.Owner()).Alive {
			out = append(out, api.PlanSlot{Task: k.String(), Action: "stop", From: a.Owner(), FromName: w.NameOf(a.Owner())})
		}
	}
	slices.SortFunc(out, func(a, b api.PlanSlot) int {
		return cmp.Or(cmp.Compare(len(a.Task), len(b.Task)), cmp.Compare(a.Task, b.Task))
	})
	return out
}

// plannedOfWorld lists the slots that j wants, and what would happen to each.
func plannedOfWorld(w *world.World, j *record.Job) []api.PlanSlot {
	var out []api.PlanSlot
	for i := range w.Wanted(j) {
		k := j.Slot(i)
		s := api.PlanSlot{Task: k.String(), Action: "keep"}
		condition := w.Condition(j, k)
		if a := w.Slots(k); condition != world.Unserved {
			s.From, s.FromName = a.Owner(), w.NameOf(a.Owner())
			if condition == world.Served && a.Hash != j.Hash {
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

// FillInOfWorld adds to the plan of a dry run which nodes would take its tasks, or why none does.
func FillInOfWorld(w *world.World, job api.Job, result bidding.Result) {
	bySlot := map[string]*api.PlanSlot{}
	for i := range job.Plan.Slots {
		if s := &job.Plan.Slots[i]; s.Action == "create" || s.Action == "move" {
			bySlot[s.Task] = s
		}
	}
	name := func(slot int) string { return record.SlotKey{Job: job.Name, Slot: slot}.String() }
	for _, placed := range result.Placed {
		s := bySlot[name(placed.Slot)]
		s.Node, s.NodeName, s.Score, s.StopFirst = placed.Node, w.NameOf(placed.Node), placed.Score, placed.StopFirst
	}
	for _, left := range result.Unplaced {
		bySlot[name(left.Slot)].Reason = left.Why
	}
}
