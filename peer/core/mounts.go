package core

import (
	"cmp"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// After a boot, a disk may be mounted late or not at all. Its mount point is then an empty directory, and a task would start there without
// its data. A node therefore remembers the disks on which it has seen data, and starts no task on them until they are mounted. It also
// remembers the disks of each slot, which is all that the files of earlier releases have.

// Mounts tracks which file systems hold the data of this node's tasks, and which tasks must wait for a disk.
type Mounts struct {
	*basis
	machine *Machine
	volumes *volumes.Planner

	byPin     map[string]Mounted      // by the key of a pin, or [NodeEntry]
	unsaved   bool                    // byPin has changed since it was saved
	passes    map[record.SlotKey]pass // the attempts that have passed the check before their first start
	unmounted []string                // the mount points among them at which nothing is mounted now
	nested    []string                // the mount points of the file systems that are mounted below those
	recorded  map[record.SlotKey]bool // the slots whose file systems this boot has noted
}

// Mounted records the mount points of a slot's data directories at the time when its task last started on this node.
type Mounted struct {
	MountPoints map[string]string `json:"at"`              // the mount point, by directory; those on the root file system are left out
	PinMajor    uint64            `json:"moves,omitempty"` // the pin's Stamp.Major then; a user's move raises it and voids MountPoints

	DiskUses map[string]policy.DiskUse `json:"disk_ids,omitempty"` // by directory; only for services

	NodeMemory // only in the entry [NodeEntry]
}

// SetMounted restores what [Mounts.Mounted] returned before the agent restarted.
func (m *Mounts) SetMounted(all map[string]Mounted) { m.byPin = maps.Clone(all) }

// Mounted returns the recorded mount points of this node's tasks, keyed by each slot's pin. The caller persists the map for
// [Mounts.SetMounted], and must not modify it.
func (m *Mounts) Mounted() map[string]Mounted { return m.byPin }

// specOf returns the spec of the slot's current or first attempt. It is empty if the job is gone.
func (m *Mounts) specOf(key record.SlotKey) *api.Job {
	job := m.index.Job(key.Job)
	if !matchesIncarnation(job, key) {
		return &api.Job{}
	}
	if assignment := m.index.Slot(key); assignment != nil {
		return job.SpecOfTask(assignment)
	}
	return &job.Spec
}

// dataDirs returns the host directories that the slot's current attempt writes to.
func (m *Mounts) dataDirs(key record.SlotKey) []string {
	spec := m.specOf(key)
	return append(spec.Data(), policy.VolumeDirs(spec, key.Slot)...)
}

// noteMounted records the mount point of each of the slot's data directories.
func (m *Mounts) noteMounted(key record.SlotKey, found *effect.FindMounts) {
	m.recorded[key] = true

	pinRecordKey := key.PinKey().TableKey()
	previous := m.byPin[pinRecordKey]
	current := Mounted{MountPoints: m.mountPointsToRecord(key, found.At, previous)}
	current.DiskUses = m.disksToRecord(key, found.States, previous.DiskUses)
	if len(current.MountPoints) == 0 {
		current = Mounted{}
	} else if pin := m.index.Pins[key.PinKey()]; pin != nil {
		current.PinMajor = pin.Stamp.Major
	}
	m.set(pinRecordKey, current)
}

// mountPointsToRecord returns the mount point to remember for each of a task's data directories, so that a missing disk
// can be detected later. Directories on the root file system are left out.
func (m *Mounts) mountPointsToRecord(key record.SlotKey, observed map[string]string, previous Mounted) map[string]string {
	points := map[string]string{}
	for _, dir := range m.dataDirs(key) {
		point := observed[dir]
		if point == "" || m.isUnmounted(key, dir) || m.missingBelow(dir) != "" {
			// Keep the old mount point: the disk may have been unmounted under a running task.
			point = previous.MountPoints[dir]
		}
		if point != "/" && point != "" {
			points[dir] = point
		}
	}
	return points
}

// isUnmounted reports whether the disk on which a task's data directory was last seen is currently not mounted.
func (m *Mounts) isUnmounted(key record.SlotKey, dir string) bool {
	pinRecordKey := key.PinKey().TableKey()
	previous := m.byPin[pinRecordKey]
	mountPoint := previous.MountPoints[dir]
	return mountPoint != "" && !m.wasMovedSince(key, previous) && m.lacksDisk(dir, mountPoint)
}

// wasMovedSince reports whether a user has moved the slot to this node since its disks were recorded, which accepts whatever is there.
func (m *Mounts) wasMovedSince(key record.SlotKey, recorded Mounted) bool {
	pin := m.index.Pins[key.PinKey()]
	return pin != nil && pin.Stamp.Major > recorded.PinMajor
}

// isDiskOverridden reports whether a user has told the slot's current attempt to start without its disk.
func (m *Mounts) isDiskOverridden(key record.SlotKey) bool {
	pin := m.index.Pins[key.PinKey()]
	attempt := m.index.Slot(key)
	if pin.Overrides(record.OverrideDisk, attempt) {
		return true
	}

	// A pin that an earlier release has stored shows the override only by its raised stamp.
	previous, known := m.byPin[key.PinKey().TableKey()]
	return known && pin.Overrides("", attempt) && attempt.AwaitsDisk() && pin.Stamp.Major > previous.PinMajor
}

// missingDisk returns a mount point that held data of the slot but has nothing mounted now, or "".
func (m *Mounts) missingDisk(key record.SlotKey) string {
	if len(m.unmounted) == 0 {
		return ""
	}

	for _, dir := range m.dataDirs(key) {
		if m.isUnmounted(key, dir) {
			return m.byPin[key.PinKey().TableKey()].MountPoints[dir]
		}
	}
	return m.missingBelow(policy.VolumeDirs(m.specOf(key), key.Slot)...)
}

// diskAwaitedByOthers returns a missing disk that holds data of another task on this node, and that
// one of the directories leads to. It returns "" if there is none.
func (m *Mounts) diskAwaitedByOthers(dirs []string) string {
	for _, entry := range slices.Sorted(maps.Keys(m.byPin)) {
		pinKey, err := record.ParsePinKey(entry)
		job := m.index.Job(pinKey.Job)
		if err != nil || job == nil || job.Removed {
			continue
		}

		task := m.index.Slot(job.Slot(pinKey.Slot))
		if task == nil || task.Owner() != m.cfg.ID {
			continue
		}
		if point := m.missingDisk(task.Key); point != "" && policy.ReachesDisk(dirs, point) {
			return point
		}
	}
	return ""
}

// awaitedDisk returns the mount point of a disk that must be mounted before the task can start. It returns "" if there is
// no disk to wait for.
func (m *Mounts) awaitedDisk(key record.SlotKey) string {
	if len(m.unmounted) == 0 || m.isDiskOverridden(key) {
		return ""
	}

	spec := m.specOf(key)
	dirs := policy.HostDirs(spec, key.Slot)
	mountPoint := cmp.Or(m.missingDisk(key), m.missingBelow(dirs...))

	// A backup of a parent directory would succeed without the disk's files.
	if mountPoint == "" && record.LifecycleOf(spec).Batch {
		mountPoint = m.diskAwaitedByOthers(dirs)
	}

	for _, name := range spec.BindingVolumes(key.Slot) {
		primary := record.PrimaryOf(m.index.Volumes[name])
		if m.machine.isOnOtherEngine(primary) {
			return "" // the disk would not help, and the attempt has to end
		}
	}
	return mountPoint
}

// prepareDisks fails if one of the job's volumes belongs on a disk of this node that is not mounted. Data
// received now would be written under the bare mount point, and hidden when the disk is mounted again.
func (m *Mounts) prepareDisks(f *flow.Flow, job *record.Job) error {
	defer m.save(f)

	for slot := range job.Replicas() {
		if _, err := m.findDisks(f, job.Spec.Driver, policy.VolumeDirs(&job.Spec, slot)); err != nil {
			return err
		}

		key := job.Slot(slot)
		entry := key.PinKey().TableKey()
		for _, volume := range job.Spec.NamedVolumes(slot) {
			dir := volume.Directory()
			if m.isUnmounted(key, dir) && m.hasVolume(volume.Source) {
				return reason.New(reason.DiskNotMounted, m.byPin[entry].MountPoints[dir], volume.Source, m.cfg.Name).Err()
			}

			// A user who has followed that advice gives up the disk for this directory.
			if m.isUnmounted(key, dir) && !m.volumes.OwnRecord(volume.Source).Exists() {
				m.setDisks(m.Disks().With(dir, policy.RootDisk))
			}
			if point := m.missingBelow(dir); point != "" {
				return reason.New(reason.BelowMissingDisk, point, m.cfg.Name).Err()
			}
		}
	}
	return nil
}

// hasVolume reports whether the named volume is recorded on this node. A copy does not count.
func (m *Mounts) hasVolume(name string) bool {
	volume := m.volumes.OwnRecord(name)
	return volume != nil && !volume.Removed && !volume.Copy
}

// hasUnrecordedDisks reports whether the slot has data whose disks or use have not been recorded since the agent started.
func (m *Mounts) hasUnrecordedDisks(key record.SlotKey) bool {
	return m.cfg.ChecksMounts && !m.recorded[key] && m.isTracked(key)
}

// isTracked reports whether the slot mounts anything of which the node keeps a memory.
func (m *Mounts) isTracked(key record.SlotKey) bool {
	spec := m.specOf(key)
	if len(spec.Volumes) == 0 {
		return false
	}
	return m.cfg.FindsWriters && spec.Writes() || len(policy.HostDirs(spec, key.Slot)) > 0
}

// Unmounted takes the result of [Mounts.Mounted], and returns the distinct mount points in it that have nothing mounted.
func Unmounted(noted map[string]Mounted, isMounted func(point string) bool) []string {
	var points []string
	for _, m := range noted {
		points = slices.AppendSeq(points, maps.Values(m.MountPoints))
	}
	slices.Sort(points)
	return slices.DeleteFunc(slices.Compact(points), isMounted)
}

// SetUnmounted records the mount points that currently have nothing mounted (see [Unmounted]). The caller must refresh
// them before every tick, award and flow step. With outdated information, an empty directory could be mistaken for a
// task's data.
func (m *Mounts) SetUnmounted(points []string) { m.unmounted = points }

// SetNested records where file systems are mounted below the points of [Mounts.SetUnmounted].
func (m *Mounts) SetNested(points []string) { m.nested = points }
