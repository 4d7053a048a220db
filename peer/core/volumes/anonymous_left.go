package volumes

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file records the anonymous volumes that a task leaves behind when it changes nodes.

// maxStranded is how many stranded volumes a slot's record remembers.
const maxStranded = 16

// strandedAfterStart lists a slot's stranded volumes once its task runs with the volumes in next.
// The slot's previous record, old, may be nil.
func strandedAfterStart(w *world.World, old, next *record.AnonymousSet, task *record.Assignment) []record.StrandedVolume {
	if !old.Exists() || old.Project != next.Project {
		return nil
	}
	if w.Bug == planted.HidesLeftVolumes { // simulated fault: forget what stays behind
		return nil
	}

	// If the same attempt runs again after a handover, no task has written to the other volumes. A node
	// that has recorded the attempt itself has run it too, on the other side of a partition.
	stranded := stillStranded(old, next)
	hadRival := old.Epoch >= task.OwnedSince() && record.WriterID(old.Stamp) == old.Node
	if old.Node == next.Node || (!old.Predates(task) && !hadRival) {
		return stranded
	}

	ranTwice := old.Incarnation == next.Incarnation && (hadRival || task.OwnedSince() < old.Epoch)
	for _, volume := range old.Volumes {
		if wasReplaced(volume, old, next) {
			stranded = append(stranded, record.StrandedVolume{
				Node: old.Node, Path: volume.Path, Name: volume.Name, At: w.Now.UTC(), OfReplacement: ranTwice,
			})
		}
	}
	return stranded[max(0, len(stranded)-maxStranded):]
}

// recordLosingInstance records the volumes of a local container as stranded if it ran while another
// node had the same slot, and that node has kept the slot. Both nodes have then written the slot's
// [record.AnonymousSet], and the winner may never have seen this node's version.
func (m *Manager) recordLosingInstance(container action.Container, now time.Time) {
	key := container.Key()
	task := m.index.Slot(key)
	if task == nil || task.Owner() == m.self || container.Labels.Epoch < task.OwnedSince() {
		return
	}
	if container.StartedAt.IsZero() || m.bug == planted.HidesLeftVolumes {
		return
	}

	job := m.index.Job(key.Job)
	set := m.index.Anonymous[key.PinKey()]
	if job == nil || !set.Exists() || set.Node == m.self || set.Incarnation != key.Incarnation {
		return
	}

	lost := &record.AnonymousSet{Node: m.self, Engine: m.engine, Incarnation: key.Incarnation}
	lost.Volumes = m.mountedBy(&container.Container, &job.Spec)
	added := newlyStranded(lost, set, now)

	// A full list stays as it is, because two nodes could otherwise evict each other's entries forever.
	if len(added) == 0 || len(set.Stranded) >= maxStranded {
		return
	}

	next := *set
	next.Stranded = slices.Concat(set.Stranded, added)
	next.Stamp = m.writer.NextStamp(set.Stamp)
	m.host.Put(next.Record, now)
}

// newlyStranded lists the volumes of a losing instance that the winner's record neither uses nor lists.
func newlyStranded(lost, winner *record.AnonymousSet, now time.Time) (added []record.StrandedVolume) {
	for _, volume := range lost.Volumes {
		isListed := slices.ContainsFunc(winner.Stranded, func(left record.StrandedVolume) bool {
			return left.Node == lost.Node && left.Name == volume.Name
		})
		if !isListed && wasReplaced(volume, lost, winner) {
			added = append(added, record.StrandedVolume{
				Node: lost.Node, Path: volume.Path, Name: volume.Name, At: now.UTC(), OfReplacement: true,
			})
		}
	}
	return added
}

// stillStranded returns the stranded volumes of a slot's old record that the next one does not use.
func stillStranded(old, next *record.AnonymousSet) []record.StrandedVolume {
	return slices.DeleteFunc(slices.Clone(old.Stranded), func(left record.StrandedVolume) bool {
		current, _ := next.VolumeAt(left.Path)
		return left.Node == next.Node && left.Name == current.Name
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
		return nil // the node reports its stranded volumes when it returns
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
