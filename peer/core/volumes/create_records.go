package volumes

// This file records the volumes that the engine has created.

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// CreatedVolume pairs a request to create a volume with the volume that the engine returned.
type CreatedVolume struct {
	ToMake
	runtime.Volume
}

// isNew reports whether the engine has just created the volume. An existing volume keeps its earlier incarnation.
func (c CreatedVolume) isNew() bool { return c.Made == c.Incarnation }

// RecordVolumes returns the new or changed records for volumes that this node's engine has just created or found. The caller must
// store them durably before the task starts.
func (p *Planner) RecordVolumes(volumes []CreatedVolume) (records []*record.Volume) {
	for _, created := range volumes {
		old := p.OwnRecord(created.Source)
		if old.Exists() && p.shouldKeepRecord(old, created) {
			continue
		}

		next := p.newVolumeRecord(created)
		if old.Exists() {
			next.TakeOverFrom(old)
			next.Stamp = p.writer.NextStamp(old.Stamp)
		} else if created.isNew() {
			next.MarkUnused()
			next.Scratch = created.Scratch
			next.ForReaders = created.Unbound && created.ReadOnlyUse
		}
		records = append(records, next)
	}
	return records
}

// newVolumeRecord returns a fresh record for a volume on this node's engine.
func (p *Planner) newVolumeRecord(created CreatedVolume) *record.Volume {
	volume := &record.Volume{
		Node:             p.self,
		NodeName:         p.name,
		OnNetworkStorage: created.Shared,
		Incarnation:      created.Made,
		Key:              record.VolumeKey{Name: created.Source, Engine: p.engine},
		Driver:           cmp.Or(created.Driver, "local"),
		Options:          created.Options,
		Stamp:            p.writer.FirstStamp(uint64(created.Incarnation)),
	}

	// Docker reports no options for a plugin's volume that was created from another machine. Use the requested ones.
	if volume.Driver != "local" && len(volume.Options) == 0 {
		volume.Options = created.ToMake.Options
	}

	p.setOwner(volume, created)
	return volume
}

// shouldKeepRecord reports whether the existing record of a local volume should stay unchanged when a task starts with
// the volume.
func (p *Planner) shouldKeepRecord(old *record.Volume, created CreatedVolume) bool {
	// The task mounts the empty volume that is stored next to a copy. Recording that as a regular volume would take
	// over the copy's files and end its snapshot history.
	if created.Unbound && old.IsCopy() {
		return true
	}

	// A reader does not revive abandoned data.
	isReader := created.Unbound && created.ReadOnlyUse
	if isReader && old.IsGivenUp() {
		return true
	}

	// A placeholder becomes a regular volume when it gets its first writer.
	if old.IsPlaceholder() && !created.ReadOnlyUse {
		return false
	}

	// Otherwise, rewrite the record only if it is incomplete or the kind of storage has changed.
	fullyRecorded := old.IsDataRequired() && old.Driver != ""
	return fullyRecorded && old.OnNetworkStorage == created.Shared
}

// WithdrawVolumes undoes the creation of a task's volumes if another node created one of them first. The local volumes
// would otherwise tie the task to this node. It returns the records that remove them.
func (p *Planner) WithdrawVolumes(key record.SlotKey, volumes []CreatedVolume) (records []*record.Volume) {
	lostRace := slices.ContainsFunc(volumes, func(created CreatedVolume) bool {
		primary := p.primaryOf(created.Source)
		return primary != nil && !p.isLocal(primary)
	})
	if !lostRace {
		return nil
	}

	for _, created := range volumes {
		if !created.isNew() {
			continue
		}
		local := p.OwnRecord(created.Source)
		if !local.Exists() || int64(local.Stamp.Major) != created.Incarnation {
			continue // the record does not describe the volume that was just created
		}
		if p.index.IsMountedByOthers(key, local.Key) {
			continue // another task may be using it
		}
		records = append(records, p.writer.RemoveUnrequested(local))
	}
	return records
}
