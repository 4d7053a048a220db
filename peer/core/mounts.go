package core

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A disk can be mounted late after a boot, or not at all. Its mount point is then an empty directory, and a task
// with data below it would begin anew. So a node remembers on which file systems the data of a task were when it
// last started, and does not start it again before they are mounted.

// Mounted says on which file systems the directories of a slot were when its task last started on this node.
type Mounted struct {
	At    map[string]string `json:"at"`              // the mount point, by directory; those on the root file system are left out
	Moves uint64            `json:"moves,omitempty"` // Major of the stamp that the home had then: see Core.moveHere
}

// SetMounted says what this node remembers, by the key of a home.
func (c *Core) SetMounted(all map[string]Mounted) { c.mounts.noted = maps.Clone(all) }

// Mounted returns what this node remembers, as SetMounted is told after a restart. It must not be changed.
func (c *Core) Mounted() map[string]Mounted { return c.mounts.noted }

// dataOf lists the directories to which an attempt of this node writes.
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

// noteMounted remembers on which file systems the data of a task are: at has the mount point of each directory.
// It reports whether that is news, which has to be stored.
func (c *Core) noteMounted(k record.SlotKey, at map[string]string) bool {
	c.stateOf(k).mounted = true
	key, home := k.Pin().Record(), c.index.Pins[k.Pin()]
	was, now := c.mounts.noted[key], Mounted{At: map[string]string{}}
	if home != nil {
		now.Moves = home.Stamp.Major
	}
	for dir, point := range at {
		if point == "" || c.missing(k, dir) {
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
	if next[key] = now; len(now.At) == 0 {
		delete(next, key)
	}
	c.mounts.noted = next
	return true
}

// missing reports whether the file system that had a directory of a slot is not mounted. It does not count if
// a user has moved the slot here since.
func (c *Core) missing(k record.SlotKey, dir string) bool {
	was, home := c.mounts.noted[k.Pin().Record()], c.index.Pins[k.Pin()]
	point := was.At[dir]
	return point != "" && (home == nil || home.Stamp.Major <= was.Moves) && slices.Contains(c.mounts.unmounted, point)
}

// missingDisk returns the mount point on which data of an attempt were, if nothing is mounted there, or "".
func (c *Core) missingDisk(k record.SlotKey) string {
	for _, dir := range c.dataOf(k) {
		if c.missing(k, dir) {
			return c.mounts.noted[k.Pin().Record()].At[dir]
		}
	}
	return ""
}

// awaitedDisk is missingDisk, unless a volume of the slot has got another home. Then the disk would not help, and the attempt has to end.
func (c *Core) awaitedDisk(k record.SlotKey) string {
	point := c.missingDisk(k)
	if point == "" {
		return ""
	}
	for _, name := range c.index.Jobs[k.Job].SpecFor(c.index.Slot(k)).BindingVolumes(k.Slot) {
		if home := record.PrimaryOf(c.index.Volumes[name]); home != nil && c.engine != "" && home.Key.Engine != c.engine {
			return ""
		}
	}
	return point
}

// whyNoDisk says that this node has had a volume of j on a disk that is not mounted, or returns nil. Data that it took now would lie
// below the mount point, and vanish when the disk is back.
func (c *Core) whyNoDisk(j *record.Job) *reason.Reason {
	for i := range j.Spec.Replicas {
		for _, v := range j.Spec.NamedVolumes(i) {
			k, own := j.Slot(i), c.volumes.OwnRecord(v.Source)
			if dir := v.Directory(); dir != "" && own != nil && !own.Removed && !own.Replica && c.missing(k, dir) {
				return reason.New(reason.DiskAway, c.mounts.noted[k.Pin().Record()].At[dir], v.Source, c.cfg.Name)
			}
		}
	}
	return nil
}

// newDisks reports whether this run of the agent has yet to note on which file systems the data of a slot are.
func (c *Core) newDisks(k record.SlotKey) bool {
	return c.cfg.ChecksMounts && (c.slots[k] == nil || !c.slots[k].mounted) && len(c.dataOf(k)) > 0
}

// mountState is what a node knows about the file systems with the data of its tasks.
type mountState struct {
	noted     map[string]Mounted // by the key of a pin
	unmounted []string           // the mount points among them at which nothing is mounted now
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

// SetUnmounted says at which of the noted mount points nothing is mounted now, see [Unmounted]. The caller has to look anew before
// each tick, each award and each step of a flow: with an old answer, an empty directory could pass for the data.
func (c *Core) SetUnmounted(points []string) { c.mounts.unmounted = points }
