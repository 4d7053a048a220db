package core

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/deploys"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes"
)

// Editor returns an editor that builds the records for users' writes. It is valid only until the Core changes.
func (c *Core) Editor() *change.Editor {
	return &change.Editor{
		Self: c.cfg.ID, Name: c.cfg.Name, Version: c.cfg.Version, OwnPorts: c.cfg.OwnPorts, Writer: c.writer, Zones: c.cfg.Zones,
		Index: c.index, NotReady: c.Phase.Ready(), ClockOff: c.Clock.Offset(), World: c.view,
	}
}

// ShowJob returns a job as users see it now.
func (c *Core) ShowJob(j *record.Job, now time.Time) api.Job { return status.Job(c.view(now), j) }

// DryRun previews a change without applying it. It returns the resulting job, with a plan of what would happen to its tasks and data.
// It also returns the lot for a dry auction that finds the nodes that would take the tasks; [status.FillPlan] adds those nodes to the
// plan.
func (c *Core) DryRun(ch change.Change, now time.Time) (api.Job, bidding.Lot, error) {
	ch.Dry = true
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
	if next.Timer.Waits { // preview the first run of a job that is waiting for its schedule
		first := *next
		first.Timer.Waits, next = false, &first
	}

	plan.Slots = append(append(plan.Slots, status.SlotsToStop(w, next)...), status.PlannedSlots(w, next)...) // an empty list, not nil
	plan.Data = volumes.Preview(w, next)
	job := *next.PublicSpec()
	job.ETag = ""
	job.Plan = plan
	job.Status = runs
	if old != nil && !old.Removed {
		job.ETag = old.ETag
	}

	// Auction the slots that need a node, unless the location of their data already rules out a placement.
	a := action.Auction{Job: ch.Name, Incarnation: next.Incarnation(), Reason: "dry run"}
	for i, s := range plan.Slots {
		if s.Action != "create" && s.Action != "move" {
			continue
		}

		id, _ := api.ParseTaskID(s.Task) // status.PlannedSlots made the ID
		if why := status.WhyDataSplit(w, next, next.Slot(id.Index)); why != nil {
			plan.Slots[i].Reason = why.String()
		} else {
			a.Slots = append(a.Slots, id.Index)
		}
	}

	lot := c.Auctioneer.emptyLot(w, next, a)
	lot.Dry = true
	holders := w.PreferredNodesOf(next, a.Slots)
	for _, i := range a.Slots {
		lot.Slots = append(lot.Slots, c.Auctioneer.lotSlot(w, next, i, holders, reason.FromText(a.Reason)))
	}
	return job, lot, nil
}

// NoteSecrets marks the secrets that a job uses as belonging to its Compose project, unless other projects use them too. This is needed
// only for ambiguous names with at least two underscores: shop_eu_key could belong to shop or to shop_eu. A user's concurrent write to
// the secret wins over this one.
func (c *Core) NoteSecrets(spec api.Job, now time.Time) {
	project := spec.Project()
	for _, f := range spec.Secrets {
		old := c.index.Secret(f.Secret)
		if project == "" || old == nil || old.Project == project || strings.Count(f.Secret, "_") < 2 {
			continue
		}

		ofOtherProject := func(job string) bool { return c.index.Jobs[job].Spec.Project() != project }
		if slices.ContainsFunc(c.index.JobsWithSecret(f.Secret), ofOtherProject) {
			continue
		}

		next := *old
		next.Project, next.Stamp = project, c.writer.Next(old.Stamp)
		next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
		if r, err := next.Record(now); err == nil && len(r.Value) <= gossip.MaxValue {
			c.Table.put(next.Record, now)
		}
	}
}

// FloatingAddresses returns the floating addresses, and the state that this node gossips. It builds no snapshot, so that a cluster
// without such addresses pays nothing for them.
func (c *Core) FloatingAddresses() (all []*record.Address, nodeState string) {
	return c.index.SortedAddresses(), c.Phase.state()
}

// EditProject begins a change to a project's releases or lock. The edit is valid only until the Core changes.
func (c *Core) EditProject(name string, now time.Time) *deploys.Edit {
	return deploys.Of(c.view(now), name).Edit(c.writer)
}

// NoteDeployed adds a job that was just written to its project's open release, if a deploy is in progress. The old record is the job's
// previous version, or nil.
func (c *Core) NoteDeployed(old *record.Job, written api.Job, now time.Time) {
	project := written.Labels[api.LabelProject]
	if !c.index.ProjectLocks[project].Held(now) {
		return
	}
	e := c.EditProject(project, now)
	e.Note(old, written)
	c.Table.putEdit(e, now)
}
