package volumes

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This file keeps the records of anonymous volumes in step with the containers of this node.

// RecordAnonymous records that this node has the anonymous volumes of c, the container of its attempt a, unless the table says so
// already.
func (m *Manager) RecordAnonymous(a *record.Assignment, c *runtime.Container, now time.Time) {
	j := m.index.Jobs[a.Key.Job]
	if j == nil || j.Removed || j.Incarnation() != a.Key.Incarnation || c.StartedAt.IsZero() || m.engine == "" {
		return
	}

	spec := j.SpecFor(a)
	if len(c.Anonymous) == 0 && m.index.Anonymous[a.Key.Pin()] == nil || !world.RecordsAnonymous(spec, a.Key.Slot) {
		return
	}
	if !world.IsStep(spec) && m.isRecorded(a, c, spec) {
		return
	}

	w := m.host.World(now)
	next := m.nextAnonymous(w, a, c, spec)
	if next == nil {
		return
	}
	m.host.Put(next.Record, now)
	m.claimNamed(next, now)
}

// isRecorded reports whether the table has nothing to learn from c, the container of the attempt a of spec.
func (m *Manager) isRecorded(a *record.Assignment, c *runtime.Container, spec *api.Job) bool {
	set := m.index.Anonymous[a.Key.Pin()]
	switch {
	case !set.Exists():
		return len(m.mountedBy(c, spec)) == 0
	case set.Predates(a):
		return false
	case set.Node != m.self:
		// The volumes were handed over, unless the attempt has started here again, as it does if their new node fails at once.
		sameAttempt := set.Incarnation == a.Key.Incarnation && set.Epoch == a.Ran()
		return !sameAttempt || c.State != runtime.Running || m.host.Busy(a.Key)
	}

	return !slices.ContainsFunc(m.mountedBy(c, spec), func(v record.AnonymousVolume) bool {
		known, _ := set.At(v.Path)
		return known.Name != v.Name || known.Idle
	})
}

// mountedBy lists the anonymous volumes of c that a task of spec keeps.
func (m *Manager) mountedBy(c *runtime.Container, spec *api.Job) (all []record.AnonymousVolume) {
	for _, mount := range c.Anonymous {
		v := record.AnonymousVolume{Path: mount.Path, Name: mount.Volume, Declared: mount.Declared}
		v.Named = m.OwnRecord(v.Name).Exists()
		if !mount.Shared && spec.Keeps(v.Storage()) {
			all = append(all, v)
		}
	}
	return all
}

// nextAnonymous returns the record that has the anonymous volumes of c, the container of the attempt a of spec. It returns nil if there
// is nothing to write.
func (m *Manager) nextAnonymous(w *world.World, a *record.Assignment, c *runtime.Container, spec *api.Job) *record.AnonymousSet {
	owner := w.AnonymousOwner(spec, a.Key)
	old, before := m.index.Anonymous[owner.Pin()], w.AnonymousFor(spec, a.Key)
	mounted := m.mountedBy(c, spec)

	next := &record.AnonymousSet{Node: m.self, Engine: m.engine, Project: spec.Project(), Key: owner.Pin()}
	next.Stamp = m.writer.First(nextTerm(old, a.Key.Incarnation))
	if before != nil && before.Node == m.self {
		next.Volumes = before.Volumes
		next.Stamp = m.writer.Next(old.Stamp)
	}
	if before != nil && before.Node == m.self && before.Incarnation == owner.Incarnation {
		*next = *before
		next.Stamp = m.writer.Next(old.Stamp)
	}

	if world.IsStep(spec) {
		return m.withStepVolumes(w, next, owner, mounted, before)
	}

	next.Incarnation = a.Key.Incarnation
	next.Epoch = a.Ran()
	for i := range next.Volumes {
		next.Volumes[i].Idle = true
	}
	next.Volumes = merged(next.Volumes, mounted)

	if old.Exists() && old.Node != m.self {
		next.Left = leftBehind(w, old, next)
	}
	return next
}

// withStepVolumes adds to next, the record of the service's slot owner, the volumes that a step of pre_start has created. It returns nil
// if there are none, or if the record is not the step's to write. Before is what the step has inherited.
func (m *Manager) withStepVolumes(
	w *world.World, next *record.AnonymousSet, owner record.SlotKey, mounted []record.AnonymousVolume, before *record.AnonymousSet,
) *record.AnonymousSet {
	if service := w.Job(owner.Job); owner.Incarnation != 0 && service.Spec.Project() != next.Project {
		return nil
	}
	if old := m.index.Anonymous[owner.Pin()]; old.Exists() && old.Project != next.Project {
		return nil
	}
	if before != nil && before.Node != m.self && w.Node(before.Node).Up() {
		return nil
	}

	// The service may have volumes on another node that an earlier release has not recorded.
	a := w.Slots(owner)
	if before == nil && a != nil && a.Owner() != m.self && (a.AnonymousVolumes != "" || !w.Node(a.Owner()).MovesAnonymous) {
		return nil
	}

	created := slices.DeleteFunc(mounted, func(v record.AnonymousVolume) bool {
		known, _ := next.At(v.Path)
		return known.Name == v.Name
	})
	if len(created) == 0 {
		return nil
	}

	next.Volumes = merged(next.Volumes, created)
	next.Incarnation = owner.Incarnation
	if a != nil {
		next.Epoch = a.Ran()
	}
	return next
}

// nextTerm returns the major part of the stamp with which a node takes over old, the record of a slot of that incarnation or nil. The
// incarnation is a time, and so above the stamps of records that the table has forgotten.
func nextTerm(old *record.AnonymousSet, incarnation int64) uint64 {
	return record.NextIncarnation(incarnation, old)
}

// merged returns the volumes of newer, and those of older at other paths, sorted by path.
func merged(older, newer []record.AnonymousVolume) []record.AnonymousVolume {
	all := slices.Concat(newer, older)
	slices.SortStableFunc(all, func(a, b record.AnonymousVolume) int { return cmp.Compare(a.Path, b.Path) })
	return slices.CompactFunc(all, func(a, b record.AnonymousVolume) bool { return a.Path == b.Path })
}

// leftBehind describes the volumes in old that stayed on another node and were replaced by new ones in next. It returns nil if there
// are none, or if their node failed, which raises a separate alert.
func leftBehind(w *world.World, old, next *record.AnonymousSet) *record.LeftVolumes {
	left := old.Only(func(v record.AnonymousVolume) bool {
		current, ok := next.At(v.Path)
		sameVolume := old.Engine == next.Engine && current.Name == v.Name
		return ok && !v.Idle && !sameVolume && v.Name != "" && (v.Named || old.Incarnation == next.Incarnation)
	})

	why := policy.Anonymous(w).WhyStay(old)
	if left == nil || why == nil || !w.Node(old.Node).Up() && !old.GivenUp {
		return nil
	}
	return &record.LeftVolumes{Node: old.Node, Paths: left.Paths(), Why: reason.Cut(why.String(), maxStatusText), At: w.Now.UTC()}
}

// claimNamed makes this node the primary of the named volumes of set, the record of a job's first task. That task may have healed here,
// and the list of volumes should show which one it uses.
func (m *Manager) claimNamed(set *record.AnonymousSet, now time.Time) {
	for _, v := range set.Volumes {
		w := m.host.World(now)
		own, primary := m.OwnRecord(v.Name), w.PrimaryOf(v.Name)
		if set.Key.Slot != 0 || !v.Named || v.Idle || primary == nil || primary == own || len(m.index.SlotsMounting(v.Name)) > 0 {
			continue
		}

		for _, next := range m.movedVolume(w, v.Name, primary, api.Node{ID: m.self, Name: m.name}, own.Incarnation) {
			m.host.Put(next.Record, now)
		}
	}
}

// recordListed records the anonymous volumes that no report has: of a task that has run since before an upgrade, or whose record was lost
// or overwritten in a partition.
func (m *Manager) recordListed(now time.Time) {
	var bySlot map[record.SlotKey][]action.Container
	for _, c := range m.host.Listing().Containers {
		a := m.index.Mine[c.Key()]
		if len(c.Anonymous) == 0 || a == nil || a.Owner() != m.self || a.ContainerID != c.ID {
			continue
		}
		if j := m.index.Jobs[a.Key.Job]; j == nil || world.IsStep(&j.Spec) {
			continue
		}

		if bySlot == nil {
			bySlot = action.BySlot(m.host.Listing().Containers)
		}
		if own := action.ContainerOf(a, bySlot[a.Key]); own == nil || own.ID != c.ID {
			continue
		}

		if a.State.Final() {
			c.State = runtime.Exited // the listing may be older than the handover
		}
		m.RecordAnonymous(a, &c.Container, now)
	}
}

// ForgetAnonymous removes the records of anonymous volumes that no task can inherit any more. The caller must know all jobs.
func (m *Manager) ForgetAnonymous(w *world.World) {
	var gone []*record.AnonymousSet
	for key, set := range m.index.Anonymous {
		if !set.Removed && m.isOrphan(set) && w.Duty(key.Job, api.FormatTwo).IsFirst() {
			gone = append(gone, set)
		}
	}

	slices.SortFunc(gone, func(a, b *record.AnonymousSet) int {
		return cmp.Or(cmp.Compare(a.Key.Job, b.Key.Job), a.Key.Slot-b.Key.Slot)
	})
	for _, set := range gone {
		removal := &record.AnonymousSet{Key: set.Key, Stamp: m.writer.Removal(set.Stamp), Removed: true}
		m.host.Put(removal.Record, w.Now)
	}
}

// isOrphan reports whether the job of set and its steps are gone, and none of its volumes outlives them.
func (m *Manager) isOrphan(set *record.AnonymousSet) bool {
	if j := m.index.Jobs[set.Key.Job]; j != nil && !j.Removed || !m.index.CanRead(set.Key.Job) {
		return false
	}

	for _, v := range set.Volumes {
		if v.Named && m.index.Volume(record.VolumeKey{Name: v.Name, Engine: set.Engine}).Exists() {
			return false
		}
	}
	for _, j := range m.index.Jobs {
		if !j.Removed && j.Spec.Labels[api.LabelPreStartOf] == set.Key.Job {
			return false
		}
	}
	return true
}
