package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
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

// leads reports whether u says more than other about which value a secret should have.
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
func (c *Core) publishValues(w *world.World) {
	if len(c.index.Deployed) == 0 || len(c.index.Unreadable) > 0 {
		return
	}
	leading := map[string]valueUse{}
	for _, j := range w.Jobs {
		for _, f := range j.Spec.Secrets {
			d := c.index.ValueInForce(record.DeployedKeyOf(&j.Spec, f))
			if d == nil || j.Spec.Attended {
				continue
			}
			use := c.useOf(j, d)
			if other, ok := leading[f.Secret]; !ok || use.leads(other) {
				leading[f.Secret] = use
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(leading)) {
		use, s := leading[name], c.index.Secret(name)
		if s != nil && s.Version() != use.value.Key.Version && use.good && w.JobDuty(use.job).IsFirst() {
			c.publishValue(s, use.value, w.Now)
		}
	}
}

func (c *Core) useOf(j *record.Job, d *record.Deployed) valueUse {
	use := valueUse{job: j, value: d, ended: j.Lifecycle().Batch, good: j.Lifecycle().Scheduled || !j.ShouldRun()}
	for k, a := range c.index.Slots[j.Spec.Name] {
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
func (c *Core) publishValue(old *record.Secret, d *record.Deployed, now time.Time) {
	next := &record.Secret{
		Name: old.Name, Project: old.Project, UpdatedAt: now.UTC(), Values: []record.SealedValue{d.Value},
		Deployed: true, SetAt: old.LastSet(), Stamp: c.writer.Next(old.Stamp),
	}
	next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
	c.put(func(now time.Time) (gossip.Record, error) {
		r, err := next.RecordWith(c.index.ValuesInUse(old), now)
		return *r, err
	}, now)
}

// unnamedValues is what a node remembers of the deployed values that nothing names.
type unnamedValues struct {
	searched time.Time
	since    map[*record.Deployed]time.Time // a value that is sent again has another record, and so begins anew
}

// collectValues removes the deployed values that nothing has named for valueGrace, during which this node has seen all members. One that
// is away may have a job that names them, and a deploy that is under way may be about to write one.
func (c *Core) collectValues(w *world.World) {
	last := c.unnamed
	pause := w.Now.Sub(last.searched).Abs()
	if len(c.index.Deployed) == 0 || pause < collectEvery {
		return
	}
	c.unnamed = unnamedValues{searched: w.Now, since: map[*record.Deployed]time.Time{}}
	stalled := pause > valueGrace/2
	if stalled || !c.seesAllNames(w) || !w.Duty("deployed values", api.FormatFive).IsFirst() {
		return
	}
	named := c.namedValues()
	var gone []*record.Deployed
	for k, d := range c.index.Deployed {
		deploying := c.index.ProjectLocks[k.Project].Held(w.Now) && !w.Bug.CollectsDuringDeploy()
		if d.Removed || named[k] || deploying {
			continue
		}
		c.unnamed.since[d] = cmp.Or(last.since[d], w.Now)
		if w.Now.Sub(c.unnamed.since[d]) >= valueGrace {
			gone = append(gone, d)
		}
	}
	slices.SortFunc(gone, func(a, b *record.Deployed) int { return cmp.Compare(a.Key.Record(), b.Key.Record()) })
	for _, d := range gone {
		c.put(d.Tombstone(c.writer).Record, w.Now)
	}
}

// seesAllNames reports whether this node has, and can read, all records that may name a deployed value.
func (c *Core) seesAllNames(w *world.World) bool {
	if w.Bug.CollectsInPartition() {
		return true
	}
	for _, n := range w.Nodes {
		if n.IsMember() && !n.Alive {
			return false
		}
	}
	return len(c.index.Unreadable) == 0 && c.incarnationsKnown(w)
}

// namedValues returns the keys of the values that a job or a release names.
func (c *Core) namedValues() map[record.DeployedKey]bool {
	named := map[record.DeployedKey]bool{}
	add := func(spec *api.Job) {
		for _, f := range spec.Secrets {
			named[record.DeployedKeyOf(spec, f)] = true
		}
	}
	for _, j := range c.index.SortedJobs() {
		add(&j.Spec)
		if j.Previous != nil {
			add(j.Previous)
		}
	}
	for _, j := range c.index.ReleasedJobs {
		if !j.Removed {
			add(&j.Spec)
		}
	}
	return named
}
