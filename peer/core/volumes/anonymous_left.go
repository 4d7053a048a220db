package volumes

import (
	"slices"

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

	// If the same attempt runs again after a handover, no task has written to the other volumes.
	stranded := stillStranded(old, next)
	if old.Node == next.Node || !old.Predates(task) {
		return stranded
	}

	reclaimed := old.Incarnation == next.Incarnation && task.OwnedSince() < old.Epoch
	for _, volume := range old.Volumes {
		if wasReplaced(volume, old, next) {
			stranded = append(stranded, record.StrandedVolume{
				Node: old.Node, Path: volume.Path, Name: volume.Name, At: w.Now.UTC(), OfReplacement: reclaimed,
			})
		}
	}
	return stranded[max(0, len(stranded)-maxStranded):]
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
