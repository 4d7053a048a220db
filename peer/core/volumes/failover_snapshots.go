package volumes

// This file records the age of this node's copies while their primary cannot.

import (
	"strings"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// dueSnapshotTimes returns actions that publish the age of this node's copies, so that users can choose one to recover
// from. It does so once for each volume group whose primary is unreachable or was removed.
func (p *Planner) dueSnapshotTimes(w *world.World) (actions []action.Action) {
	for _, name := range p.index.ReplicatedVolumes() {
		if !p.hasOrphanedCopy(w, name) {
			delete(p.snapshotTimePublished, name)
			continue
		}

		group := policy.Copies(w).CopyGroupOf(name)
		if !p.index.HasCopies(group, p.engine) {
			continue
		}

		// Handle each group once, under the name of its first volume.
		if name == group.Volumes[0] && !p.snapshotTimePublished[name] {
			p.snapshotTimePublished[name] = true
			actions = append(actions, action.RecordSnapshotTime{VolumeGroup: group})
		}
	}
	return actions
}

// hasOrphanedCopy reports whether this node has a copy of a volume that some slot mounts, and whose primary is
// removed or unreachable.
func (p *Planner) hasOrphanedCopy(w *world.World, name string) bool {
	if len(p.index.SlotsMounting(name)) == 0 || !p.index.HasCopy(name, p.engine) {
		return false
	}
	if w.LacksPrimary(name) {
		return true
	}

	primary := p.primaryOf(name)
	return primary != nil && !w.IsReachable(primary)
}

// recordSnapshotTime reads the snapshot time of this node's copies, and whether they are damaged, and writes both to their records.
// Every node can then tell users how old the copies are. It then prepares for a failover.
func (f *volumeFlow) recordSnapshotTime(a action.RecordSnapshotTime) {
	p := f.p
	onDisk := &effect.ReadSnapshotTime{Volumes: a.Volumes}
	if err := f.Do(onDisk); err != nil {
		p.log.WithError(err).WithField("volumes", strings.Join(a.Volumes, ", ")).
			Debug("failed to read the snapshot time of the copies on this node")
		delete(p.snapshotTimePublished, a.Volumes[0]) // try again at the next check
		return
	}

	var records []*record.Volume
	for _, name := range a.Volumes {
		local := p.OwnRecord(name)
		if !local.IsCopy() {
			continue
		}
		if local.SnapshotTime.Equal(onDisk.SnapshotTime) && local.Damaged == onDisk.Damaged {
			continue // already up to date
		}

		next := *local
		next.SnapshotTime = onDisk.SnapshotTime.UTC()
		next.Damaged = onDisk.Damaged
		next.Stamp = p.writer.NextStamp(local.Stamp)
		records = append(records, &next)
	}
	_, _ = f.StoreVolumes(records...) // even if too few nodes store the records, the local table has them

	f.prepareFailover(a.VolumeGroup)
}
