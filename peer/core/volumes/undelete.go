package volumes

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file lets a deleted primary return under its own name while other nodes have its copies, or the leftovers of its moves.

// IsLeftover reports whether a volume is what a move has left behind, and is not about to become a copy.
func IsLeftover(volume *record.Volume) bool {
	return volume.IsOriginal() && volume.TasksMovedAway() && !volume.AwaitsDemotion
}

// CanUndelete reports whether the name of a key is taken, but only by volumes on other engines that yield to deleted data of the given
// kind. Leftovers that no task mounts always yield. Copies yield only to a primary.
func CanUndelete(idx *index.Index, key record.VolumeKey, kind string) bool {
	records := idx.Volumes[key.Name]
	return len(records) > 0 && !slices.ContainsFunc(records, func(volume *record.Volume) bool {
		yields := IsLeftover(volume) || volume.IsCopy() && kind == api.DeletedKindVolume
		return volume.Key == key || !yields || idx.IsMountedByOthers(record.SlotKey{}, volume.Key)
	})
}

// RecordUndeleted returns the record that makes a restored volume of this node the primary again, ahead of its copies and leftovers.
func (p *Planner) RecordUndeleted(volume api.Volume, kind string, incarnation int64, now time.Time) ([]gossip.Record, error) {
	key := record.VolumeKey{Name: volume.Source, Engine: p.engine}
	if !CanUndelete(p.index, key, kind) {
		return nil, api.Errorf(api.VolumeDiffers, "volume %s has changed on another node during the restore", key.Name)
	}

	next := p.newVolumeRecord(CreatedVolume{
		ToMake:  ToMake{Volume: volume, Incarnation: p.index.NextVolumeIncarnation(key, now)},
		Made:    incarnation,
		Options: volume.Options,
	})
	next.Outrank(p.index.Volumes[key.Name][0])
	return record.EncodeVolumes([]*record.Volume{next}, now)
}

// RecordFormerMount returns the record that marks a restored volume of this node as the former anonymous volume of a job.
func (p *Planner) RecordFormerMount(name, job, path string, now time.Time) ([]gossip.Record, error) {
	restored := p.OwnRecord(name)
	if !restored.Exists() {
		return nil, world.VolumeNotFound(name)
	}

	next := *restored
	next.FormerJob = job
	next.FormerPath = path
	next.Stamp = p.writer.NextStamp(restored.Stamp)
	return record.EncodeVolumes([]*record.Volume{&next}, now)
}
