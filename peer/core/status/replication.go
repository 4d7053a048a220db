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

// WhyFailedOver describes the automatic failover that moved the slot: the new node, the votes, and the former node. It returns nil if no
// quorum has promoted a copy of the slot's data.
func WhyFailedOver(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	primary := w.PromotedVolume(j, k)
	if primary == nil || primary.Failover.Agreed == 0 {
		return nil
	}
	f := primary.Failover
	return reason.New(reason.FailedOver, w.NameOf(w.NodesWith(primary)[0]), f.Agreed, f.Of, w.NameOf(f.Node))
}

// whyDataOlder warns that the slot runs on a promoted copy that lacks the last writes to the former primary, and explains where those
// writes are. It returns nil if no such writes are known.
func whyDataOlder(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	primary := w.PromotedVolume(j, k)
	if primary == nil {
		return nil
	}

	failover := primary.Failover
	from := w.NameOf(primary.Failover.Node)
	if kept := divergedVolume(w, primary.Key.Name, failover); kept != "" {
		return reason.New(reason.LateWritesSetAside, failover.SnapshotTime.UTC().Format(time.RFC3339), from, kept)
	}

	// The writes have not been set aside, but may still be on a former primary that was seen alive after the snapshot.
	for _, v := range w.Volumes(primary.Key.Name) {
		if v.AwaitsDemotion && v.Key.Engine == failover.Engine && failover.Seen.After(failover.SnapshotTime) {
			missing := failover.Seen.Sub(failover.SnapshotTime).Round(time.Second)
			return reason.New(reason.LateWritesOnOldPrimary, failover.SnapshotTime.UTC().Format(time.RFC3339), from, missing)
		}
	}
	return nil
}

// divergedVolume returns the name of the volume in which the former primary preserved its unreplicated writes after the failover. It
// returns "" if there is no such volume.
func divergedVolume(w *world.World, volume string, failover *record.Failover) string {
	// First try the name that release 0.3.0 uses.
	if name := policy.AsideName(volume, w.NameOf(failover.Node), failover.At); len(w.Volumes(name)) > 0 {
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

// whyPrimaryLost returns a reason, with recovery advice, if the primary of one of the slot's volumes is recorded as lost. It returns nil if
// no primary is lost or the affected node is unreachable.
func whyPrimaryLost(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := w.PrimaryOf(name); primary != nil && primary.Lost && w.IsReachable(primary) {
			return policy.Recovery(w).WhyVolumeLost(k, w.NameOf(w.NodeOfVolume(primary)), name)
		}
	}
	return nil
}

// hasReplicas reports whether any of the slot's volumes has a copy.
func hasReplicas(w *world.World, j *record.Job, k record.SlotKey) bool {
	return slices.ContainsFunc(j.Spec.BindingVolumes(k.Slot), func(name string) bool {
		return slices.ContainsFunc(w.Volumes(name), (*record.Volume).IsReplica)
	})
}

// whyReplicaRemovable returns advice that a volume copy can be removed, because no copies are wanted or enough other copies are current and
// have a longer history. It takes the copy's record, its entry in a volume listing, and the whole listing.
//
// It returns nil if the copy is needed. That includes any problem with the primary or with replication, since the copy may then hold data
// that no other node has.
func whyReplicaRemovable(w *world.World, v *record.Volume, entry api.VolumeCopy, list []api.VolumeCopy) *reason.Reason {
	if !v.IsReplica() || w.LacksPrimary(v.Key.Name) {
		return nil
	}

	// Without a healthy primary, or after a failover to an older snapshot, this copy may hold the newest data.
	primary := w.PrimaryOf(v.Key.Name)
	if primary == nil || primary.Lost || !w.IsReachable(primary) || isAheadOfFailover(entry.Shows, primary.Failover) {
		return nil
	}

	// While replication is failing, the other copies cannot be trusted to replace this one.
	group := policy.Replicas(w).CopyGroupOf(v.Key.Name)
	for _, k := range group.Slots {
		if a := w.Slots(k); a != nil && a.ReplicationError != "" {
			return nil
		}
	}

	switch wanted := policy.Replicas(w).Wanted(group.Volumes...); {
	case wanted == 0:
		return reason.New(reason.ReplicaUnwanted, v.Key.Name, entry.NodeName)
	case countBetterReplicas(w, v, oldestAcceptableSnapshot(w, primary, entry.Shows), list) >= wanted:
		return reason.New(reason.ReplicaSurplus, wanted, v.Key.Name, entry.NodeName)
	}
	return nil
}

// whyIrreplaceable returns a warning if the volume is a former primary that has not been updated since the failover, and so may hold writes
// that exist nowhere else. Otherwise it returns nil. The snapshot time may be nil.
func whyIrreplaceable(v *record.Volume, snapshot *time.Time) *reason.Reason {
	if !v.MayHaveLateWrites(snapshot) {
		return nil
	}
	return reason.New(reason.LateWrites)
}

// whyOutdated returns advice to upgrade the node that stores a primary or a copy, if that node's release puts the data at risk. Otherwise
// it returns nil.
func whyOutdated(w *world.World, v *record.Volume, entry api.VolumeCopy) *reason.Reason {
	n := w.Node(entry.Node)
	switch {
	case !n.Up():
		return nil
	case !n.SetsAside && (entry.Used || entry.Copy):
		// The node's release overwrites diverged data instead of preserving it.
		return reason.New(reason.UpgradeNode, entry.NodeName)
	case !n.MovesByVolume && entry.Used && len(policy.Replicas(w).CopyGroupOf(v.Key.Name).Volumes) > 1:
		// Release 0.4.0 completes a volume group without consulting the copy's node, using a stamp that beats [record.Overruling].
		return reason.New(reason.UpgradeToKeepFailover, entry.NodeName)
	}
	return nil
}

// isAheadOfFailover reports whether a copy with the given snapshot time contains writes to the former primary that the promoted copy lacks.
// Both arguments may be nil.
func isAheadOfFailover(snapshot *time.Time, f *record.Failover) bool {
	return snapshot != nil && f != nil && snapshot.After(f.SnapshotTime) && !snapshot.After(f.At)
}

// oldestAcceptableSnapshot returns the oldest snapshot time that another copy may have in order to replace a copy with the given snapshot,
// which may be nil. The substitute must be at least as new, up to date, and taken from the current primary: a former primary may have been
// rolled back, so its later snapshots can hold older data.
func oldestAcceptableSnapshot(w *world.World, primary *record.Volume, snapshot *time.Time) time.Time {
	demand, _ := policy.Replicas(w).DemandOf(primary.Key.Name)
	times := []time.Time{w.Now.Add(-demand.MaxReplicaAge())}
	if snapshot != nil {
		times = append(times, *snapshot)
	}
	if primary.Failover != nil {
		times = append(times, primary.Failover.At)
	}
	return slices.MaxFunc(times, time.Time.Compare)
}

// countBetterReplicas counts the copies in a volume listing that could replace the given copy. Such a copy is undamaged, is reachable, was
// created earlier, and has a snapshot no older than the cutoff.
func countBetterReplicas(w *world.World, v *record.Volume, cutoff time.Time, list []api.VolumeCopy) (count int) {
	for _, entry := range list {
		other := w.Index.Volume(record.VolumeKey{Name: entry.Name, Engine: entry.Engine})
		if entry.Name != v.Key.Name || !other.IsReplica() || other.Damaged {
			continue
		}
		recentEnough := entry.Shows != nil && !entry.Shows.Before(cutoff)
		if recentEnough && record.PrimaryFirst(other, v) < 0 && w.IsReachable(other) {
			count++
		}
	}
	return count
}

// whyUpgrade returns advice to upgrade if a node on release 0.3.0 stores the primary or a copy of the slot's data, because that release
// overwrites diverged data. It returns nil if there is no such node.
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

// faultOf returns the recurring error recorded for a replicated volume, or "". The error is shown only while the volume's node is still
// retrying: the node must be up, and the volume must be the primary or be awaiting demotion.
func faultOf(w *world.World, v *record.Volume) string {
	if v.Fault == "" || !w.Node(w.NodeOfVolume(v)).Up() || !v.AwaitsDemotion && v != w.PrimaryOf(v.Key.Name) {
		return ""
	}
	if policy.Replicas(w).Wanted(v.Key.Name) == 0 {
		return ""
	}
	return v.Fault
}

// whyFaulty returns the first recurring error that a node has recorded for one of the slot's replicated volumes, or nil if there is none.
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
