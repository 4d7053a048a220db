package policy

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file ranks the copies of a volume group. The primary adds and removes copies by this ranking,
// and the advice to remove an extra copy follows it too.

// ReplaceAfter is how long a node may be unreachable before its copy is replaced.
const ReplaceAfter = 10 * time.Minute

// RankCopies lists the engines that have copies of a volume group, best first, and counts the usable
// ones (see [CanHoldCopy]). Usable copies come first, then newer snapshots, then copies away from
// the tasks' anti-affinity groups, and then older copies, which have a longer history.
// The snapshot times are by engine, and may be nil.
func RankCopies(w *world.World, group record.VolumeGroup, snapshotTimes map[string]time.Time) (engines []string, usableCount int) {
	for _, name := range group.Volumes {
		engines = append(engines, w.CopyEngines(name)...)
	}

	isBesideGroup := func(engine string) bool {
		node := w.NodeOfEngine(engine)
		return node != nil && w.WhySlotsNotApart(node.ID, group.Slots) != nil
	}
	slices.SortFunc(engines, func(a, b string) int {
		name := group.Volumes[0]
		newestSnapshotFirst := snapshotTimes[b].Compare(snapshotTimes[a])
		apartFirst := bidding.FalseFirst(isBesideGroup(a), isBesideGroup(b))
		oldestCopyFirst := cmp.Compare(w.Index.VolumeCreatedAt(name, a), w.Index.VolumeCreatedAt(name, b))
		return cmp.Or(newestSnapshotFirst, apartFirst, oldestCopyFirst, strings.Compare(a, b))
	})

	var usable, unusable []string
	for _, engine := range slices.Compact(engines) {
		node := w.NodeOfEngine(engine)
		if node != nil && CanHoldCopy(w, group, node) {
			usable = append(usable, engine)
		} else {
			unusable = append(unusable, engine)
		}
	}
	return slices.Concat(usable, unusable), len(usable)
}

// CanHoldCopy reports whether a copy of the volume group on the node counts towards --copies.
func CanHoldCopy(w *world.World, group record.VolumeGroup, node *world.Node) bool {
	if !node.IsMember() || node.State == world.StateLeaving {
		return false
	}
	if !node.Up() && w.Now.Sub(node.AbsentSince) >= ReplaceAfter {
		return false
	}
	return WhyCannotRunWriters(w, group, node) == nil
}

// WhyCannotRunWriters returns why the node could not run one of the group's writers after a
// failover, or nil.
func WhyCannotRunWriters(w *world.World, group record.VolumeGroup, node *world.Node) *reason.Reason {
	for _, key := range Copies(w).WriterSlots(group) {
		why := w.WhyCannotRun(node, w.Index.Job(key.Job))
		if why.Is(reason.VersionTooOld) {
			return reason.New(reason.UpgradeToRun, w.NameOf(node.ID), key.Job)
		}
		if why != nil {
			return reason.New(reason.NodeCannotRun, w.NameOf(node.ID), key.Job, why)
		}
	}
	return nil
}
