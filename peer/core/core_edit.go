package core

import (
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/deploys"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/warnings"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Editor returns an editor that builds the records for users' writes. It is valid only until the Core changes.
func (c *Core) Editor() *change.Editor {
	return &change.Editor{
		Self:      c.cfg.ID,
		Name:      c.cfg.Name,
		Version:   c.cfg.Version,
		OwnPorts:  c.cfg.OwnPorts,
		Writer:    c.writer,
		Zones:     c.cfg.Zones,
		Index:     c.index,
		NotReady:  c.Phase.CheckReady(),
		ClockSkew: c.Clock.Offset(),
		World:     c.view,
	}
}

// ShowJob returns a job as users see it now.
func (c *Core) ShowJob(j *record.Job, now time.Time) api.Job {
	// A job that the caller has decoded lacks its count.
	shown := *j
	shown.Count = c.index.Count(j.CountKey())
	return status.Job(c.view(now), &shown)
}

// DryRun previews a change without applying it. It returns the resulting job, with a plan of what would happen to its
// tasks and data. It also returns the trial for the caller to run. [status.FillPlan] adds the winning nodes to the
// plan. The search is the result of [Auctioneer.SearchFor], or nil.
func (c *Core) DryRun(ch change.Change, search *policy.Search, now time.Time) (api.Job, *Trial, error) {
	ch.DryRun = true
	next, err := c.Editor().Next(ch, now)
	if err != nil {
		return api.Job{}, nil, err
	}

	old := c.index.Job(ch.Name)
	plan := &api.Plan{Action: planAction(old, next), Slots: []api.PlanSlot{}}
	w := c.view(now)
	var risks []api.Warning
	if next == nil {
		next = old // the job is unchanged
	} else {
		risks, err = warnings.Write{Old: old, Next: next, Sent: ch.Spec(), World: func() *world.World { return w }}.Check(ch.Options)
		if err != nil {
			return api.Job{}, nil, err
		}
	}

	var scheduleStatus *api.Status
	if next.Lifecycle().Scheduled {
		scheduleStatus = status.OfJob(w, next)
	}

	preview := withoutScheduleWait(next)
	plan.Slots = append(plan.Slots, status.SlotsToStop(w, preview)...)
	plan.Slots = append(plan.Slots, status.PlannedSlots(w, preview)...)
	plan.Data = volumes.Preview(w, preview)

	job := *preview.PublicSpec()
	job.Plan = plan
	job.Warnings = risks
	job.Status = scheduleStatus
	job.ETag = ""
	if old != nil && !old.Removed {
		job.ETag = old.ETag
	}

	slots := slotsToPlace(w, preview, plan)
	if search != nil {
		slots = addSearchToPlan(w, preview, plan, slots, search)
		job.Warnings = append(job.Warnings, warnings.OfSearch(plan.Data)...)
	}
	return job, newTrial(preview, plan.Slots, slots, search), nil
}

// planAction names what a change does to a job. The next version is nil if nothing changes.
func planAction(old, next *record.Job) string {
	switch {
	case next == nil:
		return "unchanged"
	case old == nil || old.Removed:
		return "create"
	case next.Incarnation() != old.Incarnation():
		return "replace"
	default:
		return "update"
	}
}

// withoutScheduleWait returns a job that is waiting for its schedule as it will be during its first run. Other jobs are
// returned unchanged.
func withoutScheduleWait(job *record.Job) *record.Job {
	if !job.Timer.AwaitsFirstRun {
		return job
	}
	firstRun := *job
	firstRun.Timer.AwaitsFirstRun = false
	return &firstRun
}

// slotsToPlace returns the slots of a dry run's new and moved tasks. A task that cannot be
// placed because its data is split across nodes is left out, and the reason is written to the plan.
func slotsToPlace(w *world.World, job *record.Job, plan *api.Plan) []int {
	var slots []int
	for i, planned := range plan.Slots {
		if planned.Action != "create" && planned.Action != "move" {
			continue
		}

		task, _ := api.ParseTaskID(planned.Task) // status.PlannedSlots made the ID
		if why := status.WhyDataSplit(w, job, job.Slot(task.Index)); why != nil {
			plan.Slots[i].Reason = why.String()
			continue
		}
		slots = append(slots, task.Index)
	}
	return slots
}

// NoteSecrets marks the secrets that a job uses as belonging to its Compose project, unless other projects use them too.
func (c *Core) NoteSecrets(spec api.Job, now time.Time) {
	project := spec.Project()
	if project == "" {
		return
	}

	for _, file := range spec.Secrets {
		// Only names with at least two underscores are ambiguous: shop_eu_key could belong to shop or to shop_eu.
		if strings.Count(file.Secret, "_") < 2 {
			continue
		}

		secret := c.index.Secret(file.Secret)
		if secret == nil || secret.Project == project {
			continue
		}
		if !c.Table.isSecretUsedOutside(file.Secret, project) {
			c.Table.setSecretProject(secret, project, now)
		}
	}
}

// isSecretUsedOutside reports whether a job outside the project uses the secret.
func (t *Table) isSecretUsedOutside(secret, project string) bool {
	for _, name := range t.index.JobsWithSecret(secret) {
		if t.index.Job(name).Spec.Project() != project {
			return true
		}
	}
	return false
}

// setSecretProject records which project a secret belongs to, unless that would make its record too large.
func (t *Table) setSecretProject(secret *record.Secret, project string, now time.Time) {
	next := *secret
	next.Project = project
	next.Stamp = t.writer.NextStamp(secret.Stamp)
	next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer // a user's concurrent write wins over this one

	encoded, err := next.Record(now)
	if err == nil && len(encoded.Value) <= gossip.MaxValue {
		t.put(next.Record, now)
	}
}

// FloatingAddresses returns the floating addresses, and the state that this node gossips. It builds no snapshot, so that
// a cluster without such addresses pays nothing for them.
func (c *Core) FloatingAddresses() (all []*record.Address, nodeState string) {
	return c.index.SortedAddresses(), c.Phase.state()
}

// EditProject begins a change to a project's releases or lock. The edit is valid only until the Core changes.
func (c *Core) EditProject(name string, now time.Time) *deploys.Edit {
	return deploys.Of(c.view(now), name).Edit(c.writer)
}

// NoteDeployed adds a job that was just written to its project's open release, if a deploy is in progress. The old record
// is the job's previous version, or nil.
func (c *Core) NoteDeployed(old *record.Job, written api.Job, now time.Time) {
	project := written.Labels[api.LabelProject]
	if !c.index.ProjectLocks[project].Held(now) {
		return
	}
	edit := c.EditProject(project, now)
	edit.RecordJobWrite(old, written)
	c.Table.putEdit(edit, now)
}
