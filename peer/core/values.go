package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file publishes and garbage-collects the secret values that deploys send. See [record.Deployed].

const (
	valueGrace   = time.Hour   // how long an unreferenced value is kept; a deploy sends values before jobs
	collectEvery = time.Minute // the interval between scans for unreferenced values
)

// valueUse describes one job's use of a deployed secret value.
type valueUse struct {
	job   *record.Job
	value *record.Deployed
	ended bool // the job runs to completion, like a migration, so it is not rolled back with its project
	good  bool // the value has worked in a task, or no task has to confirm it
}

// takesPrecedence reports whether this use takes precedence over the other when choosing a secret's current value. Long-running jobs come
// before jobs that run to completion, and then the most recently deployed value wins. Between uses of the same value, a confirmed use wins.
func (u valueUse) takesPrecedence(other valueUse) bool {
	switch {
	case u.ended != other.ended:
		return other.ended
	case u.value == other.value:
		return u.good && !other.good
	}
	return u.value.Stamp.Major > other.value.Stamp.Major
}

// publishValues makes a deployed value the current value of its secret once the project runs successfully with it. Jobs outside the
// project then follow that value. If jobs use different values of one secret, [valueUse.takesPrecedence] chooses among them.
func (h *housekeeper) publishValues(w *world.World) {
	if len(h.index.Deployed) == 0 || len(h.index.Unreadable) > 0 {
		return
	}

	leading := map[string]valueUse{}
	for _, j := range w.Jobs {
		for _, f := range j.Spec.Secrets {
			d := h.index.ValueInForce(record.DeployedKeyOf(&j.Spec, f))
			if d == nil || j.Spec.Attended {
				continue
			}
			use := h.useOf(j, d)
			if other, ok := leading[f.Secret]; !ok || use.takesPrecedence(other) {
				leading[f.Secret] = use
			}
		}
	}

	for _, name := range slices.Sorted(maps.Keys(leading)) {
		use, s := leading[name], h.index.Secret(name)
		if s != nil && s.Version() != use.value.Key.Version && use.good && w.JobDuty(use.job).IsFirst() {
			h.publishValue(s, use.value, w.Now)
		}
	}
}

// useOf determines from the job's tasks whether a deployed secret value has been shown to work. Scheduled jobs, and jobs that should
// not be running, need no such confirmation.
func (h *housekeeper) useOf(j *record.Job, d *record.Deployed) valueUse {
	use := valueUse{job: j, value: d, ended: j.Lifecycle().Batch, good: j.Lifecycle().Scheduled || !j.ShouldRun()}
	for k, a := range h.index.Slots[j.Spec.Name] {
		switch {
		case k.Incarnation != j.Incarnation() || a.Hash != j.Hash:
			// The task belongs to another version of the job.
		case a.State == api.Complete:
			use.ended, use.good = true, true
		case a.LastGood() == j.Hash && !j.Spec.Update.Paused && !j.HasCanaries():
			use.good = true
		}
	}
	return use
}

// publishValue writes a new version of the secret, with the deployed value as its current value. A user's concurrent write wins over
// this one.
func (h *housekeeper) publishValue(old *record.Secret, deployed *record.Deployed, now time.Time) {
	next := &record.Secret{
		Name: old.Name, Project: old.Project, UpdatedAt: now.UTC(), Values: []record.SealedValue{deployed.Value},
		Deployed: true, SetAt: old.LastSet(), Stamp: h.writer.Next(old.Stamp),
	}
	next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
	h.table.put(func(now time.Time) (gossip.Record, error) {
		r, err := next.RecordWith(h.index.ValuesInUse(old), now)
		return *r, err
	}, now)
}

// unreferencedValues tracks how long each deployed secret value has been unreferenced.
type unreferencedValues struct {
	searched time.Time
	since    map[*record.Deployed]time.Time // keyed by record, so sending a value again resets its timer
}

// collectValues removes the deployed values that have been unreferenced for valueGrace, provided that all members were reachable
// throughout. An unreachable member may have a job that uses a value, and a running deploy may be about to write such a job.
func (h *housekeeper) collectValues(w *world.World) {
	last := h.unnamed
	elapsed := w.Now.Sub(last.searched).Abs()
	if len(h.index.Deployed) == 0 || elapsed < collectEvery {
		return
	}

	h.unnamed = unreferencedValues{searched: w.Now, since: map[*record.Deployed]time.Time{}}
	stalled := elapsed > valueGrace/2

	// A node that has slept or lacks records cannot be sure that a value was unreferenced the whole time.
	if stalled || !h.seesAllReferences(w) || !w.Duty("deployed values", api.FormatFive).IsFirst() {
		return
	}

	referenced := h.referencedValues()
	var expired []*record.Deployed
	for k, d := range h.index.Deployed {
		// Only the simulator sets the planted bug.
		deploying := h.index.ProjectLocks[k.Project].Held(w.Now) && w.Bug != planted.CollectsDuringDeploy
		if d.Removed || referenced[k] || deploying {
			continue
		}
		h.unnamed.since[d] = cmp.Or(last.since[d], w.Now)
		if w.Now.Sub(h.unnamed.since[d]) >= valueGrace {
			expired = append(expired, d)
		}
	}

	slices.SortFunc(expired, func(a, b *record.Deployed) int { return cmp.Compare(a.Key.Record(), b.Key.Record()) })
	for _, d := range expired {
		h.table.put(d.Tombstone(h.writer).Record, w.Now)
	}
}

// seesAllReferences reports whether this node has, and can read, every record that could reference a deployed secret value.
func (h *housekeeper) seesAllReferences(w *world.World) bool {
	// Only the simulator sets the planted bug.
	if w.Bug == planted.CollectsInPartition {
		return true
	}
	for _, n := range w.Nodes {
		if n.IsMember() && !n.Alive {
			return false
		}
	}
	return len(h.index.Unreadable) == 0 && h.table.incarnationsKnown(w)
}

// referencedValues returns the set of deployed secret values that a job, its previous version, or a release references.
func (h *housekeeper) referencedValues() map[record.DeployedKey]bool {
	named := map[record.DeployedKey]bool{}
	add := func(spec *api.Job) {
		for _, f := range spec.Secrets {
			named[record.DeployedKeyOf(spec, f)] = true
		}
	}

	for _, j := range h.index.SortedJobs() {
		add(&j.Spec)
		if j.Previous != nil {
			add(j.Previous)
		}
	}

	for _, j := range h.index.ReleasedJobs {
		if !j.Removed {
			add(&j.Spec)
		}
	}
	return named
}
