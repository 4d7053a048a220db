package volumes

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This file records the anonymous volumes that a task loses: on another node, to a new image, or because
// they have vanished.

// maxStranded is how many stranded volumes a slot's record remembers.
const maxStranded = 16

// sameLossWithin is for how long a volume that is found missing again counts as the same loss.
const sameLossWithin = 10 * time.Minute

// strandedAfterStart lists a slot's stranded volumes once its task runs with the volumes in next.
// The slot's previous record, old, may be nil.
func strandedAfterStart(w *world.World, old, next *record.AnonymousSet, task *record.Assignment, spec *api.Job) []record.StrandedVolume {
	if !old.Exists() || old.Project != next.Project {
		return nil
	}

	// If the same attempt runs again after a handover, no task has written to the other volumes. A node
	// that has recorded the attempt itself has run it too, on the other side of a partition.
	stranded := stillStranded(old, next)
	hadRival := old.Epoch >= task.OwnedSince() && record.WriterID(old.Stamp) == old.Node
	changedNode := old.Node != next.Node && (old.Predates(task) || hadRival)
	ranTwice := changedNode && old.Incarnation == next.Incarnation && (hadRival || task.OwnedSince() < old.Epoch)

	for _, volume := range old.Volumes {
		replaced := changedNode && wasReplaced(volume, old, next)
		isLost := replaced || isDroppedByImage(volume, old, next, spec)
		if !isLost || spec.IsDisposable(volume.Storage()) {
			continue
		}

		// Only the volume's node can tell whether it has files, and that node may never return.
		entry := strand(old, volume, w.Now)
		entry.OfReplacement = ranTwice
		if changedNode && !ranTwice {
			entry.Presence = record.PresenceUnknown
		}
		stranded = appendStranded(stranded, entry)
	}
	return stranded
}

// isDroppedByImage reports whether a task no longer mounts a volume only because its new image lacks that VOLUME.
// Unlike a change of the job's mounts, this is unknown before the start, so no command has warned of it.
func isDroppedByImage(volume record.AnonymousVolume, old, next *record.AnonymousSet, spec *api.Job) bool {
	if volume.Unmounted || volume.Name == "" || !volume.DeclaredByImage || old.Incarnation != next.Incarnation {
		return false
	}

	current, recorded := next.VolumeAt(volume.Path)
	return (!recorded || current.Unmounted) && spec.Keeps(volume.Storage()) && !spec.Mounts(volume.Name)
}

// strand describes one of the set's volumes as lost at that time.
func strand(set *record.AnonymousSet, volume record.AnonymousVolume, now time.Time) record.StrandedVolume {
	return record.StrandedVolume{Node: set.Node, Path: volume.Path, Name: volume.Name, At: now.UTC()}
}

// appendStranded returns a new list that ends with the entry, and forgets the oldest one if necessary.
func appendStranded(list []record.StrandedVolume, entry record.StrandedVolume) []record.StrandedVolume {
	list = append(slices.Clone(list), entry)
	return list[max(0, len(list)-maxStranded):]
}

// FindMissingAnonymous lists the recorded anonymous volumes of a starting task that have vanished from this node, as a
// step of the caller's flow. The engine would silently create them again.
func (p *Planner) FindMissingAnonymous(f *flow.Flow, job *record.Job, key record.SlotKey) []string {
	if recorded := p.index.Anonymous[key.PinKey()]; !recorded.Exists() || recorded.Engine != p.engine {
		return nil
	}
	set := p.host.World(f.Now).MountedAnonymous(job, key)
	if set == nil {
		return nil
	}

	named := p.ExpectedVolumes(key.Job, []int{key.Slot})
	find := &effect.FindVolumes{Driver: job.Spec.Driver, Names: named}
	for _, volume := range set.Volumes {
		// The driver also reports a volume as lost if Docker has named it, and the node does not allow host mounts.
		isOwn := volume.Named || runtime.IsTaskVolumeName(volume.Name, key.Job, key.Slot)
		if isOwn && !job.Spec.IsDisposable(volume.Storage()) {
			find.Names = append(find.Names, volume.Name)
		}
	}
	if len(find.Names) == 0 || f.Do(find) != nil {
		return nil // an error is no evidence of a loss
	}
	if len(intersection(named, find.Lost)) > 0 {
		return nil // the task will not start, and its disk may return
	}
	return find.Lost
}

// NoteMissingAnonymous records that a task is about to start without the named anonymous volumes.
func (p *Planner) NoteMissingAnonymous(key record.SlotKey, names []string, now time.Time) {
	set := p.index.Anonymous[key.PinKey()]
	if len(names) == 0 || !set.Exists() || set.Engine != p.engine {
		return
	}
	p.putStranded(set, withMissing(set.Stranded, set, names, now), now)
}

// withMissing adds the named volumes of the set to a list of stranded volumes, as vanished.
func withMissing(list []record.StrandedVolume, set *record.AnonymousSet, names []string, now time.Time) []record.StrandedVolume {
	for _, volume := range set.Volumes {
		// A start that keeps failing finds the same volume missing each time.
		isListed := slices.ContainsFunc(list, func(left record.StrandedVolume) bool {
			return left.Presence == record.PresenceMissing && left.Name == volume.Name && now.Sub(left.At) < sameLossWithin
		})
		if !isListed && slices.Contains(names, volume.Name) {
			entry := strand(set, volume, now)
			entry.Presence = record.PresenceMissing
			list = appendStranded(list, entry)
		}
	}
	return list
}

// ConfirmStranded records that this node has found a stranded volume. From then on, its alert depends on the node's reports.
func (p *Planner) ConfirmStranded(found policy.Stranded, now time.Time) {
	set := p.index.Anonymous[found.Slot.PinKey()]
	if !set.Exists() {
		return
	}

	list := slices.Clone(set.Stranded)
	if i := slices.Index(list, found.StrandedVolume); i >= 0 {
		list[i].Presence = record.PresenceConfirmed
	}
	p.putStranded(set, list, now)
}

// putStranded replaces the stranded volumes of a slot's record, if they differ.
func (p *Planner) putStranded(set *record.AnonymousSet, list []record.StrandedVolume, now time.Time) {
	if slices.Equal(list, set.Stranded) {
		return
	}

	next := *set
	next.Stranded = list
	next.Stamp = p.writer.NextStamp(set.Stamp)
	p.host.Put(next.Record, now)
}

// recordLosingInstance records the volumes of a local container as stranded if it ran while another
// node had the same slot, and that node has kept the slot. Both nodes have then written the slot's
// [record.AnonymousSet], and the winner may never have seen this node's version.
func (p *Planner) recordLosingInstance(container action.Container, now time.Time) {
	key := container.Key()
	task := p.index.Slot(key)
	if task == nil || task.Owner() == p.self {
		return
	}

	// Epochs show no overlap if the other side has also moved the task.
	if container.Labels.Epoch < task.OwnedSince() && p.unsentContainers[key.PinKey()] != container.ID {
		return
	}
	if container.StartedAt.IsZero() {
		return
	}

	job := p.index.Job(key.Job)
	set := p.index.Anonymous[key.PinKey()]
	if job == nil || !set.Exists() || set.Node == p.self || set.Incarnation != key.Incarnation {
		return
	}

	lost := &record.AnonymousSet{Node: p.self, Engine: p.engine, Incarnation: key.Incarnation}
	isDisposable := func(volume record.AnonymousVolume) bool { return job.Spec.IsDisposable(volume.Storage()) }
	lost.Volumes = slices.DeleteFunc(p.mountedBy(&container.Container, &job.Spec), isDisposable)
	added := newlyStranded(lost, set, now)

	// A full list stays as it is, because two nodes could otherwise evict each other's entries forever.
	if len(added) == 0 || len(set.Stranded) >= maxStranded {
		return
	}

	p.putStranded(set, slices.Concat(set.Stranded, added), now)
}

// newlyStranded lists the volumes of a losing instance that the winner's record neither uses nor lists.
func newlyStranded(lost, winner *record.AnonymousSet, now time.Time) (added []record.StrandedVolume) {
	for _, volume := range lost.Volumes {
		isListed := slices.ContainsFunc(winner.Stranded, func(left record.StrandedVolume) bool {
			return left.Node == lost.Node && left.Name == volume.Name
		})
		if !isListed && wasReplaced(volume, lost, winner) {
			entry := strand(lost, volume, now)
			entry.OfReplacement = true
			added = append(added, entry)
		}
	}
	return added
}

// stillStranded returns the stranded volumes of a slot's old record that the next one does not use.
func stillStranded(old, next *record.AnonymousSet) []record.StrandedVolume {
	return slices.DeleteFunc(slices.Clone(old.Stranded), func(left record.StrandedVolume) bool {
		current, _ := next.VolumeAt(left.Path)
		return left.Node == next.Node && left.Name == current.Name && !current.Unmounted && left.Presence != record.PresenceMissing
	})
}

// describeLeftBehind tells users which anonymous volumes a task lost when it changed nodes, and why. It compares the
// records from before and after the move, and returns nil if there is nothing to report.
func describeLeftBehind(w *world.World, old, next *record.AnonymousSet) *record.LeftVolumes {
	replaced := old.Filter(func(volume record.AnonymousVolume) bool { return wasReplaced(volume, old, next) })
	why := policy.Anonymous(w).WhyCannotMigrate(old)
	if replaced == nil || why == nil {
		return nil
	}
	if !w.Node(old.Node).Up() && !old.GivenUp {
		return nil // the stranded volumes have an alert of their own
	}

	return &record.LeftVolumes{
		Node:  old.Node,
		Paths: replaced.Paths(),
		Why:   reason.Cut(why.String(), maxStatusText),
		At:    w.Now.UTC(),
	}
}

// wasReplaced reports whether a task got a different volume instead of keeping the given anonymous volume. The records
// old and next list the task's volumes before and after it changed nodes.
func wasReplaced(volume record.AnonymousVolume, old, next *record.AnonymousSet) bool {
	if volume.Unmounted || volume.Name == "" {
		return false // the volume was not in use
	}
	if old.Incarnation != next.Incarnation && !volume.Named {
		return false // a recreated job inherits only volumes with a name
	}

	current, ok := next.VolumeAt(volume.Path)
	if !ok {
		return false
	}
	return old.Engine != next.Engine || current.Name != volume.Name
}
