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

// RecordAnonymous records in the table that this node stores the anonymous volumes of the assignment's container. It writes nothing if the
// record is already up to date.
func (m *Manager) RecordAnonymous(a *record.Assignment, container *runtime.Container, now time.Time) {
	j := m.index.Jobs[a.Key.Job]

	// Only a container that has started, and whose job still exists, has volumes worth recording.
	if j == nil || j.Removed || j.Incarnation() != a.Key.Incarnation || container.StartedAt.IsZero() || m.engine == "" {
		return
	}

	spec := j.SpecFor(a)
	if len(container.Anonymous) == 0 && m.index.Anonymous[a.Key.Pin()] == nil || !world.RecordsAnonymous(spec, a.Key.Slot) {
		return
	}
	if !world.IsPreStartStep(spec) && m.isRecorded(a, container, spec) {
		return
	}

	w := m.host.World(now)
	next := m.nextAnonymous(w, a, container, spec)
	if next == nil {
		return
	}
	m.host.Put(next.Record, now)
	m.claimNamed(next, now)
}

// isRecorded reports whether the slot's record of anonymous volumes needs no update for the assignment's container.
func (m *Manager) isRecorded(a *record.Assignment, container *runtime.Container, spec *api.Job) bool {
	set := m.index.Anonymous[a.Key.Pin()]
	switch {
	case !set.Exists():
		return len(m.mountedBy(container, spec)) == 0
	case set.Predates(a):
		return false
	case set.Node != m.self:
		// The volumes were migrated to another node. That record stands unless the same attempt is running here again, which happens if the
		// new node fails immediately.
		sameAttempt := set.Incarnation == a.Key.Incarnation && set.Epoch == a.RunEpoch()
		return !sameAttempt || container.State != runtime.Running || m.host.Busy(a.Key)
	}

	return !slices.ContainsFunc(m.mountedBy(container, spec), func(v record.AnonymousVolume) bool {
		known, _ := set.At(v.Path)
		return known.Name != v.Name || known.Idle
	})
}

// mountedBy lists the container's own anonymous volumes that the spec preserves. Volumes shared from other tasks are left out.
func (m *Manager) mountedBy(container *runtime.Container, spec *api.Job) (all []record.AnonymousVolume) {
	for _, mount := range container.Anonymous {
		v := record.AnonymousVolume{Path: mount.Path, Name: mount.Volume, Declared: mount.Declared}
		v.Named = m.OwnRecord(v.Name).Exists()
		if !mount.Shared && spec.Keeps(v.Storage()) {
			all = append(all, v)
		}
	}
	return all
}

// nextAnonymous builds the updated record of a slot's anonymous volumes from the mounts of its local container. It returns nil if there is
// nothing to write.
func (m *Manager) nextAnonymous(w *world.World, a *record.Assignment, c *runtime.Container, spec *api.Job) *record.AnonymousSet {
	owner := w.AnonymousOwner(spec, a.Key)
	old, inherited := m.index.Anonymous[owner.Pin()], w.AnonymousFor(spec, a.Key)
	mounted := m.mountedBy(c, spec)

	// Start a new record, unless this node already has the volumes. In that case keep the volumes, and keep the other fields too if the job
	// was not recreated.
	next := &record.AnonymousSet{Node: m.self, Engine: m.engine, Project: spec.Project(), Key: owner.Pin()}
	next.Stamp = m.writer.First(nextTerm(old, a.Key.Incarnation))
	if inherited != nil && inherited.Node == m.self {
		next.Volumes = inherited.Volumes
		next.Stamp = m.writer.Next(old.Stamp)
	}
	if inherited != nil && inherited.Node == m.self && inherited.Incarnation == owner.Incarnation {
		*next = *inherited
		next.Stamp = m.writer.Next(old.Stamp)
	}

	if world.IsPreStartStep(spec) {
		return m.withStepVolumes(w, next, owner, mounted, inherited)
	}

	next.Incarnation = a.Key.Incarnation
	next.Epoch = a.RunEpoch()

	// Volumes that the container no longer mounts stay in the record, marked as idle.
	for i := range next.Volumes {
		next.Volumes[i].Idle = true
	}
	next.Volumes = merged(next.Volumes, mounted)

	if old.Exists() && old.Node != m.self {
		next.Left = leftBehind(w, old, next)
	}
	return next
}

// withStepVolumes adds the anonymous volumes that a pre_start step has created to the next record of its service, and returns that record.
// The owner is the service's slot, and the inherited set holds the volumes that existed before the step. It returns nil if the step created
// no volumes, or must not write the record.
func (m *Manager) withStepVolumes(
	w *world.World, next *record.AnonymousSet, owner record.SlotKey, mounted []record.AnonymousVolume, inherited *record.AnonymousSet,
) *record.AnonymousSet {
	// Never overwrite the record of another project, or of volumes that are stored on another live node.
	if service := w.Job(owner.Job); owner.Incarnation != 0 && service.Spec.Project() != next.Project {
		return nil
	}
	if old := m.index.Anonymous[owner.Pin()]; old.Exists() && old.Project != next.Project {
		return nil
	}
	if inherited != nil && inherited.Node != m.self && w.Node(inherited.Node).Up() {
		return nil
	}

	// The service may have volumes on another node that an earlier release has not recorded.
	a := w.Slots(owner)
	if inherited == nil && a != nil && a.Owner() != m.self && (a.AnonymousVolumes != "" || !w.Node(a.Owner()).MovesAnonymous) {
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
		next.Epoch = a.RunEpoch()
	}
	return next
}

// nextTerm returns the major stamp number with which a node takes over a slot's record of anonymous volumes. The old record may be nil. The
// job's incarnation is a timestamp, so the result also exceeds the stamps of records that the table has forgotten.
func nextTerm(old *record.AnonymousSet, incarnation int64) uint64 {
	return record.NextIncarnation(incarnation, old)
}

// merged combines two lists of anonymous volumes, sorted by path. If both have a volume at the same path, the newer one wins.
func merged(older, newer []record.AnonymousVolume) []record.AnonymousVolume {
	all := slices.Concat(newer, older)
	slices.SortStableFunc(all, func(a, b record.AnonymousVolume) int { return cmp.Compare(a.Path, b.Path) })
	return slices.CompactFunc(all, func(a, b record.AnonymousVolume) bool { return a.Path == b.Path })
}

// leftBehind compares a slot's old and next records, and describes the anonymous volumes that stayed on the old node and were replaced with
// new ones. It returns nil if there are none, or if the old node failed, which raises a separate alert.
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

// claimNamed makes this node the primary of the anonymous volumes in the set that also have a volume record. It applies only to a job's
// first task. That task may have been rescheduled here, and the volume list should show which volume it uses.
func (m *Manager) claimNamed(set *record.AnonymousSet, now time.Time) {
	for _, v := range set.Volumes {
		w := m.host.World(now)
		own, primary := m.OwnRecord(v.Name), w.PrimaryOf(v.Name)

		// Never take the primary away from a job that mounts the volume by name.
		if set.Key.Slot != 0 || !v.Named || v.Idle || primary == nil || primary == own || len(m.index.SlotsMounting(v.Name)) > 0 {
			continue
		}

		for _, next := range m.movedVolume(w, v.Name, primary, api.Node{ID: m.self, Name: m.name}, own.Incarnation) {
			m.host.Put(next.Record, now)
		}
	}
}

// recordListed scans the local containers and records anonymous volumes that task reports have missed. That happens if a task has been
// running since before an upgrade, or if its record was lost or overwritten during a partition.
func (m *Manager) recordListed(now time.Time) {
	var bySlot map[record.SlotKey][]action.Container
	for _, c := range m.host.Listing().Containers {
		a := m.index.Mine[c.Key()]
		if len(c.Anonymous) == 0 || a == nil || a.Owner() != m.self || a.ContainerID != c.ID {
			continue
		}
		if j := m.index.Jobs[a.Key.Job]; j == nil || world.IsPreStartStep(&j.Spec) {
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

// ForgetAnonymous removes the records of anonymous volumes that no task can inherit anymore. The caller must know all jobs.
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

// isOrphan reports whether a record of anonymous volumes is obsolete: its job and the job's pre_start steps were removed, and none of its
// volumes still exists as a named volume.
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
