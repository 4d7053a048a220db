package status

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// WhyFailedOver says that slot k of j runs where it does because a quorum promoted the replica there, and from which node.
// It returns nil if there was no such failover.
func WhyFailedOver(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	primary := w.PromotedVolume(j, k)
	if primary == nil || primary.Failover.Agreed == 0 {
		return nil
	}
	f := primary.Failover
	return reason.New(reason.FailedOver, w.NameOf(w.NodesWith(primary)[0]), f.Agreed, f.Of, w.NameOf(f.Node))
}

// whyDataOlder says that slot k of j works with a promoted replica, and where the later writes to the old primary are. It
// returns nil if no such writes are known.
func whyDataOlder(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	primary := w.PromotedVolume(j, k)
	if primary == nil {
		return nil
	}

	failover := primary.Failover
	from := w.NameOf(primary.Failover.Node)
	if kept := divergedVolume(w, primary.Key.Name, failover); kept != "" {
		return reason.New(reason.LaterKept, failover.SnapshotTime.UTC().Format(time.RFC3339), from, kept)
	}

	for _, v := range w.Volumes(primary.Key.Name) {
		if v.AwaitsDemotion && v.Key.Engine == failover.Engine && failover.Seen.After(failover.SnapshotTime) {
			missing := failover.Seen.Sub(failover.SnapshotTime).Round(time.Second)
			return reason.New(reason.LaterThere, failover.SnapshotTime.UTC().Format(time.RFC3339), from, missing)
		}
	}
	return nil
}

// divergedVolume returns the name of the volume in which the old primary of a volume has kept its diverged data since the
// failover, or "".
func divergedVolume(w *world.World, volume string, failover *record.Failover) string {
	if name := policy.AsideName(volume, w.NameOf(failover.Node), failover.At); len(w.Volumes(name)) > 0 { // as version 0.3.0 names it
		return name
	}

	for _, name := range slices.Sorted(maps.Keys(w.Index.Volumes)) {
		for _, v := range w.Index.Volumes[name] {
			preserves := v.Aside != nil && v.Aside.Filled && v.Aside.Volume == volume
			if preserves && v.Key.Engine == failover.Engine && int64(v.Stamp.Major) >= failover.At.UnixMilli() {
				return name
			}
		}
	}
	return ""
}

// whyPrimaryLost says that the node with the primary of a volume of slot k of j has recorded its loss, and what a user can
// do. It returns nil if that node has all its volumes, or is away.
func whyPrimaryLost(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := w.PrimaryOf(name); primary != nil && primary.Lost && w.IsReachable(primary) {
			return policy.Recovery(w).WhyVolumeLost(k, w.NameOf(w.NodeOfVolume(primary)), name)
		}
	}
	return nil
}

// hasReplicas reports whether a volume of slot k of j has a replica.
func hasReplicas(w *world.World, j *record.Job, k record.SlotKey) bool {
	return slices.ContainsFunc(j.Spec.BindingVolumes(k.Slot), func(name string) bool {
		return slices.ContainsFunc(w.Volumes(name), (*record.Volume).IsReplica)
	})
}

// whySpare says that the replica v, which a list of volumes has as shown, can be removed: enough others have a longer
// history, and are current. It returns nil otherwise, and while anything is wrong with the primary or the replication,
// since v may then have data that no other machine has.
func whySpare(w *world.World, v *record.Volume, shown api.VolumeCopy, list []api.VolumeCopy) *reason.Reason {
	if !v.IsReplica() || w.LacksPrimary(v.Key.Name) {
		return nil
	}

	// Without a healthy primary, or after a failover to an older snapshot, v may hold the newest data.
	primary := w.PrimaryOf(v.Key.Name)
	if primary == nil || primary.Lost || !w.IsReachable(primary) || isAheadOfFailover(shown.Shows, primary.Failover) {
		return nil
	}

	// While replication fails, the other replicas cannot be trusted to replace v.
	g := policy.Replicas(w).CopyGroupOf(v.Key.Name)
	for _, k := range g.Slots {
		if a := w.Slots(k); a != nil && a.ReplicationError != "" {
			return nil
		}
	}

	switch wanted := policy.Replicas(w).Wanted(g.Volumes...); {
	case wanted == 0:
		return reason.New(reason.ReplicaUnwanted, v.Key.Name, shown.NodeName)
	case countBetter(w, v, dueTime(w, primary, shown.Shows), list) >= wanted:
		return reason.New(reason.ReplicaSurplus, wanted, v.Key.Name, shown.NodeName)
	}
	return nil
}

// whyIrreplaceable says that v, whose snapshot time may be nil, is an old primary that has had no update since its failover. It returns
// nil for any other record.
func whyIrreplaceable(v *record.Volume, snapshot *time.Time) *reason.Reason {
	if !v.MayHaveLateWrites(snapshot) {
		return nil
	}
	return reason.New(reason.LateWrites)
}

// whyOutdated advises to upgrade the node that has v, a primary or a replica, if its release puts data at risk. Otherwise it returns nil.
func whyOutdated(w *world.World, v *record.Volume, shown api.VolumeCopy) *reason.Reason {
	n := w.Node(shown.Node)
	switch {
	case !n.Up():
		return nil
	case !n.SetsAside && (shown.Used || shown.Copy):
		return reason.New(reason.UpgradeNode, shown.NodeName)
	case !n.MovesByVolume && shown.Used && len(policy.Replicas(w).CopyGroupOf(v.Key.Name).Volumes) > 1:
		// Version 0.4.0 completes a group without asking the replica's node, with a stamp that beats [record.Overruling].
		return reason.New(reason.UpgradeToYield, shown.NodeName)
	}
	return nil
}

// isAheadOfFailover reports whether a replica with that snapshot time has later writes to the old primary than the replica that a failover
// has promoted. Both arguments may be nil.
func isAheadOfFailover(snapshot *time.Time, f *record.Failover) bool {
	return snapshot != nil && f != nil && snapshot.After(f.SnapshotTime) && !snapshot.After(f.At)
}

// dueTime returns the oldest snapshot time that a replica may have in order to replace a replica with the given snapshot, which may be
// nil. The substitute must be at least as new, up to date, and taken from the current primary: a former primary may have been rolled
// back, so its later snapshots can hold older data.
func dueTime(w *world.World, primary *record.Volume, snapshot *time.Time) time.Time {
	demand, _ := policy.Replicas(w).DemandOf(primary.Key.Name)
	times := []time.Time{w.Now.Add(-demand.Patience())}
	if snapshot != nil {
		times = append(times, *snapshot)
	}
	if primary.Failover != nil {
		times = append(times, primary.Failover.At)
	}
	return slices.MaxFunc(times, time.Time.Compare)
}

// countBetter counts the intact replicas in a list of volumes that are in reach, were made before v, and have no earlier snapshot time
// than oldest.
func countBetter(w *world.World, v *record.Volume, oldest time.Time, list []api.VolumeCopy) (count int) {
	for _, shown := range list {
		o := w.Index.Volume(record.VolumeKey{Name: shown.Name, Engine: shown.Engine})
		if shown.Name != v.Key.Name || !o.IsReplica() || o.Damaged {
			continue
		}
		asNew := shown.Shows != nil && !shown.Shows.Before(oldest)
		if asNew && record.PrimaryFirst(o, v) < 0 && w.IsReachable(o) {
			count++
		}
	}
	return count
}

// whyUpgrade advises to upgrade a node of version 0.3.0 that has the primary or a replica of the data of slot k, since
// that release overwrites diverged data. It returns nil if there is no such node.
func whyUpgrade(w *world.World, k record.SlotKey) *reason.Reason {
	for _, name := range w.GroupOf(k).Volumes {
		for _, v := range w.Index.Volumes[name] {
			if n := w.Node(w.NodeOfVolume(v)); (v.IsReplica() || v == w.PrimaryOf(name)) && n.Up() && !n.SetsAside {
				return reason.New(reason.UpgradeNode, w.NameOf(n.ID))
			}
		}
	}
	return nil
}

// faultOf returns the error with which the node of the replicated volume v keeps failing to work on it, as long as that
// node is up and still tries, or "".
func faultOf(w *world.World, v *record.Volume) string {
	if v.Fault == "" || !w.Node(w.NodeOfVolume(v)).Up() || !v.AwaitsDemotion && v != w.PrimaryOf(v.Key.Name) {
		return ""
	}
	if policy.Replicas(w).Wanted(v.Key.Name) == 0 {
		return ""
	}
	return v.Fault
}

// whyFaulty names the first volume of slot k of j on which some node keeps failing to work, with the error, or returns nil.
func whyFaulty(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		for _, v := range w.Index.Volumes[name] {
			if fault := faultOf(w, v); fault != "" {
				return reason.New(reason.VolumeFault, name, cmp.Or(v.NodeName, v.Node.Short()), fault)
			}
		}
	}
	return nil
}
