package core

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
)

// A disk can be mounted late after a boot, or not at all. Its mount point is then an empty directory, and a task with data below it would
// begin anew. So a node remembers on which file systems the data of a task were when it last started, and does not start it again before
// they are mounted.

// Mounts owns the notes of which file systems have the data of this node's tasks, and says which tasks have to wait for a disk.
type Mounts struct {
	*basis
	machine *Machine
	volumes *volumes.Manager

	noted     map[string]Mounted      // by the key of a pin
	unmounted []string                // the mount points among them at which nothing is mounted now
	recorded  map[record.SlotKey]bool // the slots whose file systems this boot has noted
}

// Mounted says on which file systems the directories of a slot were when its task last started on this node.
type Mounted struct {
	At    map[string]string `json:"at"`              // the mount point, by directory; those on the root file system are left out
	Moves uint64            `json:"moves,omitempty"` // Stamp.Major of the slot's pin then; a user's move raises it, and voids At
}

// SetMounted restores what [Mounts.Mounted] returned before the agent restarted.
func (m *Mounts) SetMounted(all map[string]Mounted) { m.noted = maps.Clone(all) }

// Mounted returns on which file systems the data of this node's tasks were, by the key of each slot's pin. The caller keeps it on disk
// for [Mounts.SetMounted]. It must not be changed.
func (m *Mounts) Mounted() map[string]Mounted { return m.noted }

// dataOf lists the directories of this machine to which the present attempt at slot k writes.
func (m *Mounts) dataOf(k record.SlotKey) []string {
	a, j := m.index.Slot(k), m.index.Jobs[k.Job]
	if a == nil || j == nil || j.Incarnation() != k.Incarnation {
		return nil
	}

	spec := j.SpecFor(a)
	dirs := spec.Data()
	for _, v := range spec.NamedVolumes(k.Slot) {
		if dir := v.Directory(); dir != "" {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// noteMounted records the mount point of each data directory of slot k. It reports whether anything changed and must be saved to disk.
func (m *Mounts) noteMounted(k record.SlotKey, at map[string]string) bool {
	m.recorded[k] = true

	key, pin := k.Pin().Record(), m.index.Pins[k.Pin()]
	was, now := m.noted[key], Mounted{At: map[string]string{}}
	if pin != nil {
		now.Moves = pin.Stamp.Major
	}

	for dir, point := range at {
		if point == "" || m.isUnmounted(k, dir) {
			point = was.At[dir] // the task has run since before it was unmounted
		}
		if point != "/" && point != "" {
			now.At[dir] = point
		}
	}

	if maps.Equal(was.At, now.At) && (was.Moves == now.Moves || len(now.At) == 0) {
		return false
	}

	next := maps.Clone(m.noted)
	if next == nil {
		next = map[string]Mounted{}
	}

	next[key] = now
	if len(now.At) == 0 {
		delete(next, key)
	}

	m.noted = next
	return true
}

// isUnmounted reports whether the file system that had the directory dir of slot k is not mounted now. It reports false if a user has
// moved the slot here since, which accepts whatever is there.
func (m *Mounts) isUnmounted(k record.SlotKey, dir string) bool {
	was := m.noted[k.Pin().Record()]
	pin := m.index.Pins[k.Pin()]
	point := was.At[dir]
	return point != "" && (pin == nil || pin.Stamp.Major <= was.Moves) && slices.Contains(m.unmounted, point)
}

// missingDisk returns a mount point below which slot k had data and at which nothing is mounted now, or "".
func (m *Mounts) missingDisk(k record.SlotKey) string {
	for _, dir := range m.dataOf(k) {
		if m.isUnmounted(k, dir) {
			return m.noted[k.Pin().Record()].At[dir]
		}
	}
	return ""
}

// awaitedDisk returns the mount point that the attempt at slot k has to wait for, or "". It is missingDisk, unless the primary of one of
// the slot's volumes is elsewhere by now: then the disk would not help, and the attempt has to end.
func (m *Mounts) awaitedDisk(k record.SlotKey) string {
	point := m.missingDisk(k)
	if point == "" {
		return ""
	}

	for _, name := range m.index.Jobs[k.Job].SpecFor(m.index.Slot(k)).BindingVolumes(k.Slot) {
		primary := record.PrimaryOf(m.index.Volumes[name])
		if primary != nil && m.machine.engine != "" && primary.Key.Engine != m.machine.engine {
			return ""
		}
	}
	return point
}

// whyNoDisk returns a reason if this node had a volume of j on a disk that is not mounted now, or nil. Data received now would be
// written under the bare mount point, and hidden when the disk is mounted again.
func (m *Mounts) whyNoDisk(j *record.Job) *reason.Reason {
	for i := range j.Spec.Replicas {
		for _, v := range j.Spec.NamedVolumes(i) {
			k, own := j.Slot(i), m.volumes.OwnRecord(v.Source)
			hadVolume := own != nil && !own.Removed && !own.Replica
			if dir := v.Directory(); dir != "" && hadVolume && m.isUnmounted(k, dir) {
				return reason.New(reason.DiskAway, m.noted[k.Pin().Record()].At[dir], v.Source, m.cfg.Name)
			}
		}
	}
	return nil
}

// hasUnrecordedDisks reports whether this boot has yet to note on which file systems the data of slot k are.
func (m *Mounts) hasUnrecordedDisks(k record.SlotKey) bool {
	return m.cfg.ChecksMounts && !m.recorded[k] && len(m.dataOf(k)) > 0
}

// Unmounted returns the mount points in noted for which isMounted is false. Noted is a result of [Mounts.Mounted].
func Unmounted(noted map[string]Mounted, isMounted func(point string) bool) []string {
	var points []string
	for _, m := range noted {
		points = slices.AppendSeq(points, maps.Values(m.At))
	}
	slices.Sort(points)
	return slices.DeleteFunc(slices.Compact(points), isMounted)
}

// SetUnmounted says at which of the noted mount points nothing is mounted now, see [Unmounted]. The caller has to look anew before each
// tick, each award and each step of a flow: with an old answer, an empty directory could pass for the data.
func (m *Mounts) SetUnmounted(points []string) { m.unmounted = points }
