package core

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
)

// After a boot, a disk may be mounted late or not at all. Its mount point is then an empty directory, and a task would start there
// without its data. A node therefore remembers which file systems held a task's data at its last start, and does not start the task
// again until they are mounted.

// Mounts tracks which file systems hold the data of this node's tasks, and which tasks must wait for a disk.
type Mounts struct {
	*basis
	machine *Machine
	volumes *volumes.Manager

	noted     map[string]Mounted      // by the key of a pin
	unmounted []string                // the mount points among them at which nothing is mounted now
	recorded  map[record.SlotKey]bool // the slots whose file systems this boot has noted
}

// Mounted records the mount points of a slot's data directories at the time when its task last started on this node.
type Mounted struct {
	At    map[string]string `json:"at"`              // the mount point, by directory; those on the root file system are left out
	Moves uint64            `json:"moves,omitempty"` // the pin's Stamp.Major at that time; a user's move raises it and invalidates At
}

// SetMounted restores what [Mounts.Mounted] returned before the agent restarted.
func (m *Mounts) SetMounted(all map[string]Mounted) { m.noted = maps.Clone(all) }

// Mounted returns the recorded mount points of this node's tasks, keyed by each slot's pin. The caller persists the map for
// [Mounts.SetMounted], and must not modify it.
func (m *Mounts) Mounted() map[string]Mounted { return m.noted }

// dataOf returns the host directories that the slot's current attempt writes to.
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

// noteMounted records the mount point of each of the slot's data directories. It reports whether anything changed and must be saved to
// disk.
func (m *Mounts) noteMounted(k record.SlotKey, mountPoints map[string]string) bool {
	m.recorded[k] = true

	key, pin := k.Pin().Record(), m.index.Pins[k.Pin()]
	previous, current := m.noted[key], Mounted{At: map[string]string{}}
	if pin != nil {
		current.Moves = pin.Stamp.Major
	}

	for dir, point := range mountPoints {
		if point == "" || m.isUnmounted(k, dir) {
			point = previous.At[dir] // keep the old mount point: the disk may have been unmounted under a running task
		}
		if point != "/" && point != "" {
			current.At[dir] = point
		}
	}

	if maps.Equal(previous.At, current.At) && (previous.Moves == current.Moves || len(current.At) == 0) {
		return false
	}

	// Copy the map, because callers of Mounted may still hold it.
	next := maps.Clone(m.noted)
	if next == nil {
		next = map[string]Mounted{}
	}

	next[key] = current
	if len(current.At) == 0 {
		delete(next, key)
	}

	m.noted = next
	return true
}

// isUnmounted reports whether the file system that held one of the slot's directories is currently not mounted. It returns false if a
// user has since moved the slot to this node, which means accepting whatever data is there.
func (m *Mounts) isUnmounted(k record.SlotKey, dir string) bool {
	previous := m.noted[k.Pin().Record()]
	pin := m.index.Pins[k.Pin()]
	point := previous.At[dir]
	return point != "" && (pin == nil || pin.Stamp.Major <= previous.Moves) && slices.Contains(m.unmounted, point)
}

// missingDisk returns a mount point that held data of the slot but has nothing mounted now, or "".
func (m *Mounts) missingDisk(k record.SlotKey) string {
	for _, dir := range m.dataOf(k) {
		if m.isUnmounted(k, dir) {
			return m.noted[k.Pin().Record()].At[dir]
		}
	}
	return ""
}

// awaitedDisk returns the mount point of a missing disk that the slot's attempt should wait for, or "". It returns "" if the primary of
// one of the slot's volumes is now on another engine, because the disk would not help and the attempt has to end.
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

// whyNoDisk returns a reason if one of the job's volumes was on a disk of this node that is currently not mounted, and nil otherwise.
// Data received now would be written under the bare mount point, and hidden when the disk is mounted again.
func (m *Mounts) whyNoDisk(j *record.Job) *reason.Reason {
	for i := range j.Spec.Replicas {
		for _, v := range j.Spec.NamedVolumes(i) {
			k, own := j.Slot(i), m.volumes.OwnRecord(v.Source)
			hadVolume := own != nil && !own.Removed && !own.Replica
			if dir := v.Directory(); dir != "" && hadVolume && m.isUnmounted(k, dir) {
				return reason.New(reason.DiskNotMounted, m.noted[k.Pin().Record()].At[dir], v.Source, m.cfg.Name)
			}
		}
	}
	return nil
}

// hasUnrecordedDisks reports whether the slot has data directories whose mount points have not been recorded since the agent started.
func (m *Mounts) hasUnrecordedDisks(k record.SlotKey) bool {
	return m.cfg.ChecksMounts && !m.recorded[k] && len(m.dataOf(k)) > 0
}

// Unmounted takes the result of [Mounts.Mounted], and returns the distinct mount points in it that have nothing mounted.
func Unmounted(noted map[string]Mounted, isMounted func(point string) bool) []string {
	var points []string
	for _, m := range noted {
		points = slices.AppendSeq(points, maps.Values(m.At))
	}
	slices.Sort(points)
	return slices.DeleteFunc(slices.Compact(points), isMounted)
}

// SetUnmounted records the mount points that currently have nothing mounted (see [Unmounted]). The caller must refresh them before
// every tick, award and flow step. With outdated information, an empty directory could be mistaken for a task's data.
func (m *Mounts) SetUnmounted(points []string) { m.unmounted = points }
