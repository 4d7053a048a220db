package core

// This file has what a node remembers about its data beyond the life of a job: its disks, the
// projects that have used its volumes, and the services that have shared data.

import (
	"maps"
	"reflect"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// NodeEntry is the key of the node's own entry in [Mounts.Mounted].
const NodeEntry = "node"

// maxRemembered limits the pairs of services, and the projects of one volume. The oldest are forgotten.
const maxRemembered = 1024

// NodeMemory is the content of the entry [NodeEntry]. Its maps and lists are replaced, never modified.
type NodeMemory struct {
	Disks   policy.Disks                `json:"disks,omitempty"`
	Volumes map[string]policy.VolumeUse `json:"volumes,omitempty"`
	Pairs   []string                    `json:"pairs,omitempty"` // see [policy.Sharer.Pair]
}

// Disks returns the disks on which this node has seen data. The caller must not modify them.
func (m *Mounts) Disks() policy.Disks { return m.memory().Disks }

func (m *Mounts) memory() NodeMemory { return m.byPin[NodeEntry].NodeMemory }

// set replaces an entry of [Mounts.Mounted]. The zero value deletes it.
func (m *Mounts) set(key string, entry Mounted) {
	if reflect.DeepEqual(entry, m.byPin[key]) {
		return
	}

	// Copy the map, because callers of Mounted may still hold it.
	updated := map[string]Mounted{}
	maps.Copy(updated, m.byPin)
	updated[key] = entry
	if reflect.DeepEqual(entry, Mounted{}) {
		delete(updated, key)
	}
	m.byPin = updated
	m.unsaved = true
}

// save writes any changes to the local disk. A failure is logged, and the next call tries again.
func (m *Mounts) save(f *flow.Flow) {
	if !m.unsaved {
		return
	}

	m.unsaved = false
	if err := f.Do(effect.SaveMounts{}); err != nil {
		m.unsaved = true
	}
}

func (m *Mounts) setDisks(disks policy.Disks) {
	if memory := m.memory(); !maps.Equal(disks, memory.Disks) {
		memory.Disks = disks
		m.set(NodeEntry, Mounted{NodeMemory: memory})
	}
}

// findDisks looks up the mount points of directories, and remembers their disks. It also makes the
// caller check which of the node's disks are mounted, which an idle node does not poll.
func (m *Mounts) findDisks(f *flow.Flow, driver string, dirs []string) (*effect.FindMounts, error) {
	find := &effect.FindMounts{Driver: driver, Dirs: dirs}
	if len(dirs) > 0 {
		if err := f.Do(find); err != nil {
			return nil, err
		}
	}

	for _, dir := range dirs {
		if point := find.At[dir]; point != "" && m.missingBelow(dir) == "" {
			m.setDisks(m.Disks().With(dir, point))
		}
	}
	return find, nil
}

// missingBelow returns the mount point of a missing disk that should hold one of the paths, or "".
func (m *Mounts) missingBelow(paths ...string) string {
	for _, path := range paths {
		if point := m.Disks().Of(path); m.lacksDisk(path, point) {
			return point
		}
	}
	return ""
}

// lacksDisk reports whether a path that belongs on the disk at the mount point is unavailable now.
func (m *Mounts) lacksDisk(path, point string) bool {
	return slices.Contains(m.unmounted, point) && !policy.IsOnNestedDisk(path, point, m.nested...)
}

// useOf returns what is known about the use of a volume on this node.
func (m *Mounts) useOf(name string) policy.VolumeUse {
	volume := m.volumes.OwnRecord(name)
	if !volume.Exists() {
		return policy.VolumeUse{}
	}
	if use := m.memory().Volumes[name]; use.Created == volume.Stamp.Major {
		return use
	}

	use := policy.VolumeUse{Created: volume.Stamp.Major}
	if volume.Project != "" {
		use.Owners = []string{volume.Project}
	}
	return use
}

// noteUse remembers that a task runs on its volumes, and beside the sharers.
func (m *Mounts) noteUse(spec *api.Job, key record.SlotKey, sharers []policy.Sharer) {
	memory := m.memory()
	for _, sharer := range sharers {
		if sharer.IsTwin() || sharer.IsRival() && !record.LifecycleOf(spec).Batch {
			memory.Pairs = withRemembered(memory.Pairs, sharer.Pair(key))
		}
	}

	uses := map[string]policy.VolumeUse{}
	maps.Copy(uses, memory.Volumes)
	for _, mount := range chosenVolumes(spec, key.Slot) {
		use := m.useOf(mount.Source)
		use.Owners = withRemembered(use.Owners, policy.OwnerOf(spec))
		if absent, searched := m.passes[key].absent[mount.Source]; searched {
			use.Absent = absent
		}
		uses[mount.Source] = use
	}

	maps.DeleteFunc(uses, func(name string, _ policy.VolumeUse) bool { return !m.hasVolume(name) })
	if len(uses) > 0 {
		memory.Volumes = uses
	}
	m.set(NodeEntry, Mounted{NodeMemory: memory})
}

// describeDataOfOthers names a host directory of the task that only other projects have used on this node, or returns nil.
// Such a volume is named after its path, so checkouts on different hosts get the same volume without asking for it.
func (m *Mounts) describeDataOfOthers(spec *api.Job, key record.SlotKey) *reason.Reason {
	for _, mount := range chosenVolumes(spec, key.Slot) {
		if use := m.useOf(mount.Source); mount.Directory() != "" && use.IsOfOthers(spec) {
			return reason.New(reason.DataOfOthers, mount.Directory(), m.cfg.Name, use.Owners[0])
		}
	}
	return nil
}

// chosenVolumes returns the named volumes that a start of the task chooses for its project.
func chosenVolumes(spec *api.Job, slot int) []api.Volume {
	if !policy.ChoosesData(spec) {
		return nil
	}
	return slices.DeleteFunc(policy.WrittenMounts(spec, slot), func(mount api.Volume) bool { return !mount.Named() || mount.Anywhere() })
}

func withRemembered(list []string, item string) []string {
	if slices.Contains(list, item) {
		return list
	}
	newest := list[max(0, len(list)+1-maxRemembered):]
	return append(slices.Clone(newest), item)
}
