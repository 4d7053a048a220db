package volumes

// This file writes the records of a failover, and withdraws those of one that has lost.

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// recordsForFailover returns the records that make this node the primary of the group's volumes. The takeover is marked
// as unconfirmed until the other nodes acknowledge it. The snapshot time and the votes are stored for display to users.
func (p *Planner) recordsForFailover(group record.VolumeGroup, snapshotTime time.Time, votes voteTally, now time.Time) []*record.Volume {
	w := p.host.World(now)
	self := api.Node{ID: p.self, Name: p.name}

	// A volume without data follows the others, unless its primary is alive: a task may be starting with it there.
	var withoutData []string
	margin := p.primaryOf(group.Volumes[0]).Quorum.Margin()
	for _, name := range group.VolumesWithoutData {
		primary := w.PrimaryOf(name)
		if primary == nil || !w.IsReachable(primary) || w.IsVolumeCutOff(primary, margin) {
			withoutData = append(withoutData, name)
		}
	}
	records := p.recordsForUnmade(w, withoutData, self)

	for _, name := range group.Volumes {
		oldPrimary := p.primaryOf(name)
		local := p.OwnRecord(name)
		for _, next := range p.recordsForPromotion(w, oldPrimary, local, self, snapshotTime) {
			if next.Key == local.Key {
				next.Quorum = unconfirmedCopyOf(oldPrimary.Quorum)
				next.Failover.VotesInFavor = votes.agreed
				next.Failover.VoterCount = votes.voters
			}
			records = append(records, next)
		}
	}
	return records
}

// unconfirmedCopyOf returns the quorum that a newly promoted primary inherits.
func unconfirmedCopyOf(quorum *record.Quorum) *record.Quorum {
	return &record.Quorum{
		Voters:      quorum.Voters,
		OldVoters:   quorum.OldVoters,
		LeaseTime:   quorum.LeaseTime,
		Unconfirmed: true,
	}
}

// withdrawLostFailovers records this node's volumes as copies again if their failover has lost to that of another node. The next update by
// the winner then restores them on the disk.
func (p *Planner) withdrawLostFailovers(w *world.World) {
	var names []string
	for key, volume := range p.index.VolumeRecords {
		if hasLostFailover(volume, p.primaryOf(key.Name)) && p.manages(w, volume) {
			names = append(names, key.Name)
		}
	}

	slices.Sort(names)
	for _, name := range names {
		volumeCopy, _ := p.copyRecord(name, w.Node(p.self), w.Now)
		volumeCopy.Failover = nil
		volumeCopy.CopyDemand = nil
		p.host.Put(volumeCopy.Record, w.Now)
	}
}

// hasLostFailover reports whether a volume's failover was never confirmed, and another volume outranks it. Both may be nil.
func hasLostFailover(volume, primary *record.Volume) bool {
	if volume.Role() != record.RolePrimary || volume.Quorum == nil || !volume.Quorum.Unconfirmed {
		return false
	}
	return primary.Role() == record.RolePrimary && primary.Priority > volume.Priority
}
