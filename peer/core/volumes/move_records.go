package volumes

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file builds the records with which a task and its volumes move to another node.

// notMigrated is passed instead of an incarnation when the new primary has not received the old primary's data.
const notMigrated = -1

// recordsForMove returns the records that move a volume to the target. The last one is the new primary's. The old
// primary may be nil.
//
// The incarnation identifies the volume that received the data on the target. It is notMigrated if no data was sent.
func (p *Planner) recordsForMove(
	w *world.World, name string, oldPrimary *record.Volume, target api.Node, incarnation int64,
) []*record.Volume {
	records := p.supersededRecords(w, name, oldPrimary, target.ID)
	if target.ID == "" {
		return records // without a target, the volume is abandoned on all nodes
	}

	// The existing records are sorted by priority, and the new primary must outrank them all.
	highestPriority := max(0, w.Volumes(name)[0].Priority)
	key := record.VolumeKey{Name: name, Engine: w.Node(target.ID).Engine()}
	newPrimary := p.primaryRecord(key, target, highestPriority+1, w.Now)

	hasData := incarnation != notMigrated
	if hasData {
		newPrimary.Incarnation = incarnation
		newPrimary.MarkPresent()
		newPrimary.Driver = "local"
	}

	newPrimary.Images = nil // those of an earlier time as the primary are outdated
	if oldPrimary != nil {
		newPrimary.Images = oldPrimary.Images
		newPrimary.CopyDemand = oldPrimary.CopyDemand
		if hasData {
			newPrimary.Options = oldPrimary.Options
			newPrimary.Filling = oldPrimary.Filling
		}
	}
	return append(records, newPrimary)
}

// newPrimaryIn returns the new primary's record from the records of one volume's move.
func newPrimaryIn(records []*record.Volume) *record.Volume { return records[len(records)-1] }

// supersededRecords returns the updated records of the data that a move leaves behind. That is normally just the old
// primary. An empty target abandons the volume, which also changes its records on all other nodes.
func (p *Planner) supersededRecords(w *world.World, name string, oldPrimary *record.Volume, target api.NodeID) (records []*record.Volume) {
	targetKey := record.VolumeKey{Name: name, Engine: w.Node(target).Engine()}
	for _, volume := range w.Volumes(name) {
		if volume.Key == targetKey {
			continue
		}

		next := p.supersededRecord(volume, oldPrimary, target, w.Now)
		justAbandoned := !volume.OnNetworkStorage && next.Priority != volume.Priority
		if volume == oldPrimary || justAbandoned {
			records = append(records, next)
		}
	}
	return records
}

// supersededRecord returns the updated record of a volume that stays behind when its tasks move to the target. An empty
// target abandons the volume's data.
func (p *Planner) supersededRecord(volume, oldPrimary *record.Volume, target api.NodeID, now time.Time) *record.Volume {
	if volume.AwaitsRestore() {
		return p.writer.MarkDataDeleted(volume) // the move ends a restored cluster's wait for the volume
	}

	// Quorum is kept, in case the old primary receives this record before the new primary's.
	next := *volume
	next.Stamp = p.writer.NextStamp(volume.Stamp)
	next.MigrateTo = ""
	next.OnConflict = ""
	next.OnUnsaved = ""
	next.MigrationError = ""
	next.AcceptDamaged = false
	next.Failover = nil

	if volume == oldPrimary {
		next.MarkTasksMovedAway(now.UTC())
	}
	if target == "" {
		next.GiveUp()
	}
	return &next
}

// recordsForUnmade returns the records that reassign volumes without data to the target.
func (p *Planner) recordsForUnmade(w *world.World, names []string, target api.Node) (records []*record.Volume) {
	for _, name := range names {
		if primary := w.PrimaryOf(name); primary != nil {
			records = append(records, p.recordsForMove(w, name, primary, target, notMigrated)...)
		}
	}
	return records
}

// recordsForPromotion returns the records that swap the roles of a volume's primary and its copy on the target. The
// copy becomes the primary, and the old primary is told to become a copy. The old primary may be nil.
func (p *Planner) recordsForPromotion(
	w *world.World, oldPrimary, promoted *record.Volume, target api.Node, snapshotTime time.Time,
) []*record.Volume {
	records := p.recordsForMove(w, promoted.Key.Name, oldPrimary, target, promoted.Incarnation)
	if oldPrimary == nil || oldPrimary.AwaitsRestore() {
		return records // there is no primary to demote
	}

	newPrimaryIn(records).OutdatedBefore = oldPrimary.OutdatedBefore // the other copies are no newer than before

	oldNode := w.Node(w.NodesWithVolume(oldPrimary)[0])
	newPrimaryIn(records).Failover = &record.Failover{
		Engine:       oldPrimary.Key.Engine,
		Node:         oldNode.ID,
		SnapshotTime: snapshotTime,
		LastSeen:     oldNode.AbsentSince,
		At:           w.Now.UTC(),
	}
	for _, volume := range records {
		if volume.Key == oldPrimary.Key {
			volume.BeginDemotion(time.Time{}) // no final snapshot was sent
		}
	}

	// The old primary may be cut off and still writing both records, so make these versions win over its writes.
	for _, volume := range records {
		volume.Stamp = record.OverridingStamp(volume.Stamp)
	}
	return records
}

// primaryRecord returns a record that makes the volume on the node's engine the primary, with the given priority. If the engine does not
// have the volume, tasks will start with an empty one.
func (p *Planner) primaryRecord(key record.VolumeKey, node api.Node, priority int, now time.Time) *record.Volume {
	var next record.Volume
	if old := p.index.Volume(key); old.Exists() {
		next = *old
		next.Stamp = p.writer.NextStamp(old.Stamp)
	} else {
		next = record.Volume{Node: node.ID, NodeName: node.Name, Key: key, Stamp: p.firstStamp(key, now)}
	}

	next.InheritProjectAndOrigin(p.index.Volumes[key.Name])
	next.Promote(priority)
	return &next
}

// firstStamp returns the stamp for the first record of a new volume.
func (p *Planner) firstStamp(key record.VolumeKey, now time.Time) gossip.Stamp {
	incarnation := p.index.NextVolumeIncarnation(key, now)
	return p.writer.FirstStamp(uint64(incarnation))
}
