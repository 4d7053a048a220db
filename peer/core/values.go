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

// This file looks after the values that deploys have sent, see [record.Deployed].

const (
	valueGrace   = time.Hour   // how long a value stays that nothing names; a deploy sends its values before it writes the jobs
	collectEvery = time.Minute // between two searches for such values
)

// A valueUse is a job with one of the deployed values that it keeps.
type valueUse struct {
	job   *record.Job
	value *record.Deployed
	ended bool // the job runs to an end, as a migration does, and so is not rolled back with its project
	good  bool // the value needs no further trial
}

// leads reports whether u takes precedence over other in choosing a secret's current value.
func (u valueUse) leads(other valueUse) bool {
	switch {
	case u.ended != other.ended:
		return other.ended
	case u.value == other.value:
		return u.good && !other.good
	}
	return u.value.Stamp.Major > other.value.Stamp.Major
}

// publishValues makes the deployed value with which a project runs the current value of its secret, which jobs outside the project
// follow. If jobs keep several, the one that was sent last counts.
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
			if other, ok := leading[f.Secret]; !ok || use.leads(other) {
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

func (h *housekeeper) useOf(j *record.Job, d *record.Deployed) valueUse {
	use := valueUse{job: j, value: d, ended: j.Lifecycle().Batch, good: j.Lifecycle().Scheduled || !j.ShouldRun()}
	for k, a := range h.index.Slots[j.Spec.Name] {
		switch {
		case k.Incarnation != j.Incarnation() || a.Hash != j.Hash:
		case a.State == api.Complete:
			use.ended, use.good = true, true
		case a.LastGood() == j.Hash && !j.Spec.Update.Paused && !j.HasCanaries():
			use.good = true
		}
	}
	return use
}

// publishValue writes the next version of the secret old, with d as its current value. A user's concurrent write wins over it.
func (h *housekeeper) publishValue(old *record.Secret, d *record.Deployed, now time.Time) {
	next := &record.Secret{
		Name: old.Name, Project: old.Project, UpdatedAt: now.UTC(), Values: []record.SealedValue{d.Value},
		Deployed: true, SetAt: old.LastSet(), Stamp: h.writer.Next(old.Stamp),
	}
	next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
	h.table.put(func(now time.Time) (gossip.Record, error) {
		r, err := next.RecordWith(h.index.ValuesInUse(old), now)
		return *r, err
	}, now)
}

// unnamedValues is what a node remembers of the deployed values that nothing names.
type unnamedValues struct {
	searched time.Time
	since    map[*record.Deployed]time.Time // a value that is sent again has another record, and so begins anew
}

// collectValues removes the deployed values that have been unreferenced for valueGrace, provided that all members were reachable
// throughout. An unreachable member may have a job that uses a value, and a running deploy may be about to write such a job.
func (h *housekeeper) collectValues(w *world.World) {
	last := h.unnamed
	pause := w.Now.Sub(last.searched).Abs()
	if len(h.index.Deployed) == 0 || pause < collectEvery {
		return
	}

	h.unnamed = unnamedValues{searched: w.Now, since: map[*record.Deployed]time.Time{}}
	stalled := pause > valueGrace/2

	// A node that has slept or lacks records cannot tell that nothing has named a value all the time.
	if stalled || !h.seesAllNames(w) || !w.Duty("deployed values", api.FormatFive).IsFirst() {
		return
	}

	named := h.namedValues()
	var gone []*record.Deployed
	for k, d := range h.index.Deployed {
		deploying := h.index.ProjectLocks[k.Project].Held(w.Now) && w.Bug != planted.CollectsDuringDeploy
		if d.Removed || named[k] || deploying {
			continue
		}
		h.unnamed.since[d] = cmp.Or(last.since[d], w.Now)
		if w.Now.Sub(h.unnamed.since[d]) >= valueGrace {
			gone = append(gone, d)
		}
	}

	slices.SortFunc(gone, func(a, b *record.Deployed) int { return cmp.Compare(a.Key.Record(), b.Key.Record()) })
	for _, d := range gone {
		h.table.put(d.Tombstone(h.writer).Record, w.Now)
	}
}

// seesAllNames reports whether this node has, and can read, all records that may name a deployed value.
func (h *housekeeper) seesAllNames(w *world.World) bool {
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

// namedValues returns the keys of the values that a job or a release names.
func (h *housekeeper) namedValues() map[record.DeployedKey]bool {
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
