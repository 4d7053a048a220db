package core

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A disk can be mounted late after a boot, or not at all. Its mount point is then an empty directory, and a task with data below it would
// begin anew. So a node remembers on which file systems the data of a task were when it last started, and does not start it again before
// they are mounted.

// mountState is what a node knows about the file systems with the data of its tasks.
type mountState struct {
	noted     map[string]Mounted // by the key of a pin
	unmounted []string           // the mount points among them at which nothing is mounted now
}

// Mounted says on which file systems the directories of a slot were when its task last started on this node.
type Mounted struct {
	At    map[string]string `json:"at"`              // the mount point, by directory; those on the root file system are left out
	Moves uint64            `json:"moves,omitempty"` // Stamp.Major of the slot's pin then; a user's move raises it, and voids At
}

// SetMounted restores what [Core.Mounted] returned before the agent restarted.
func (c *Core) SetMounted(all map[string]Mounted) { c.mounts.noted = maps.Clone(all) }

// Mounted returns on which file systems the data of this node's tasks were, by the key of each slot's pin. The caller keeps it on disk
// for [Core.SetMounted]. It must not be changed.
func (c *Core) Mounted() map[string]Mounted { return c.mounts.noted }

// dataOf lists the directories of this machine to which the present attempt at slot k writes.
func (c *Core) dataOf(k record.SlotKey) []string {
	a, j := c.index.Slot(k), c.index.Jobs[k.Job]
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

// noteMounted remembers on which file systems the data of slot k are: at has the mount point of each directory. It reports whether that
// is news, which has to be saved to disk.
func (c *Core) noteMounted(k record.SlotKey, at map[string]string) bool {
	c.stateOf(k).mounted = true
	key, pin := k.Pin().Record(), c.index.Pins[k.Pin()]
	was, now := c.mounts.noted[key], Mounted{At: map[string]string{}}
	if pin != nil {
		now.Moves = pin.Stamp.Major
	}
	for dir, point := range at {
		if point == "" || c.isUnmounted(k, dir) {
			point = was.At[dir] // the task has run since before it was unmounted
		}
		if point != "/" && point != "" {
			now.At[dir] = point
		}
	}
	if maps.Equal(was.At, now.At) && (was.Moves == now.Moves || len(now.At) == 0) {
		return false
	}
	next := maps.Clone(c.mounts.noted)
	if next == nil {
		next = map[string]Mounted{}
	}
	next[key] = now
	if len(now.At) == 0 {
		delete(next, key)
	}
	c.mounts.noted = next
	return true
}

// isUnmounted reports whether the file system that had the directory dir of slot k is not mounted now. It reports false if a user has
// moved the slot here since, which accepts whatever is there.
func (c *Core) isUnmounted(k record.SlotKey, dir string) bool {
	was := c.mounts.noted[k.Pin().Record()]
	pin := c.index.Pins[k.Pin()]
	point := was.At[dir]
	return point != "" && (pin == nil || pin.Stamp.Major <= was.Moves) && slices.Contains(c.mounts.unmounted, point)
}

// missingDisk returns a mount point below which slot k had data and at which nothing is mounted now, or "".
func (c *Core) missingDisk(k record.SlotKey) string {
	for _, dir := range c.dataOf(k) {
		if c.isUnmounted(k, dir) {
			return c.mounts.noted[k.Pin().Record()].At[dir]
		}
	}
	return ""
}

// awaitedDisk returns the mount point that the attempt at slot k has to wait for, or "". It is missingDisk, unless the primary of one of
// the slot's volumes is elsewhere by now: then the disk would not help, and the attempt has to end.
func (c *Core) awaitedDisk(k record.SlotKey) string {
	point := c.missingDisk(k)
	if point == "" {
		return ""
	}
	for _, name := range c.index.Jobs[k.Job].SpecFor(c.index.Slot(k)).BindingVolumes(k.Slot) {
		if primary := record.PrimaryOf(c.index.Volumes[name]); primary != nil && c.engine != "" && primary.Key.Engine != c.engine {
			return ""
		}
	}
	return point
}

// whyNoDisk returns the reason that this node has had a volume of j on a disk that is not mounted, or nil. Data that it received now
// would lie below the mount point, and vanish when the disk is back.
func (c *Core) whyNoDisk(j *record.Job) *reason.Reason {
	for i := range j.Spec.Replicas {
		for _, v := range j.Spec.NamedVolumes(i) {
			k, own := j.Slot(i), c.volumes.OwnRecord(v.Source)
			hadVolume := own != nil && !own.Removed && !own.Replica
			if dir := v.Directory(); dir != "" && hadVolume && c.isUnmounted(k, dir) {
				return reason.New(reason.DiskAway, c.mounts.noted[k.Pin().Record()].At[dir], v.Source, c.cfg.Name)
			}
		}
	}
	return nil
}

// newDisks reports whether this boot has yet to note on which file systems the data of slot k are.
func (c *Core) newDisks(k record.SlotKey) bool {
	return c.cfg.ChecksMounts && (c.slots[k] == nil || !c.slots[k].mounted) && len(c.dataOf(k)) > 0
}

// Unmounted returns the mount points in noted for which isMounted is false. Noted is a result of [Core.Mounted].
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
func (c *Core) SetUnmounted(points []string) { c.mounts.unmounted = points }

// noteMounts remembers on which file systems the directories of slot k are, and has that saved to disk if it is news.
func (f *nodeFlow) noteMounts(driver string, k record.SlotKey) {
	dirs := f.core.dataOf(k)
	if len(dirs) == 0 {
		return
	}
	find := &effect.FindMounts{Driver: driver, Dirs: dirs}
	if f.Do(find) == nil && f.core.noteMounted(k, find.At) {
		_ = f.Do(effect.SaveMounts{}) // a failure is logged, and means that a missing disk is not noticed after a restart
	}
}
