package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// DryRun returns a job as a change would make it, with a plan of what would happen to its tasks,
// and the lot of an auction that asks which nodes would take them. FillIn adds these nodes to the
// plan.
func (c *Core) DryRun(ch change.Change, now time.Time) (api.Job, bidding.Lot, error) {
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
	w := c.view(now)
	var runs *api.Status
	if next.Lifecycle().Scheduled {
		runs = status.OfJob(w, next)
	}
	if next.Timer.Waits { // say where the tasks of its first run would be
		first := *next
		first.Timer.Waits, next = false, &first
	}
	plan.Slots = append(append(plan.Slots, status.SlotsToStop(w, next)...), status.PlannedSlots(w, next)...) // an empty list, not nil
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
