package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/peer/volumes/aside"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/peer/volumes/trash"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// This file serves requests about the deleted data that this node keeps. See package trash.

// deletedName returns the name that the data of a recorded volume has once it is deleted.
func deletedName(volume *record.Volume) string {
	return trash.Name(volume.Key.Name, volume.Key.Engine, time.UnixMilli(int64(volume.Stamp.Major)))
}

// localRecord returns the record or tombstone of a volume on this node's engine, or nil.
func (m *Manager) localRecord(name string) *record.Volume {
	w := m.state.View()
	return w.Index.Volume(record.VolumeKey{Name: name, Engine: w.Engine})
}

// trashEntry describes the deletion of a named volume from this node. It returns nil if the data is not to be kept.
func (m *Manager) trashEntry(name string) *trash.Entry {
	volume := m.localRecord(name)
	if volume == nil {
		return &trash.Entry{Name: trash.Name(name, string(m.state.ID), time.Now()), Volume: name, Kind: api.DeletedKindVolume}
	}
	if volume.Removed && volume.Purge || volume.Scratch {
		return nil
	}

	entry := &trash.Entry{Name: deletedName(volume), Volume: name, Project: volume.Project, Kind: api.DeletedKindVolume}
	entry.CreatedAt = time.UnixMilli(int64(volume.Stamp.Major)).UTC()
	if demand := volume.CopyDemand; demand != nil && demand.Count > 0 {
		entry.Copies = demand.Count
		entry.Job = cmp.Or(demand.Job, demand.FormerJob)
	}

	if volume.Copy {
		entry.Kind = api.DeletedKindCopy
	} else if volume.TasksMovedAway() {
		entry.Kind = api.DeletedKindOutdated
	}
	return entry
}

// prepareTrash recreates [runtime.EngineVolume], which holds deleted data, in case it was pruned.
func (m *Manager) prepareTrash(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()

	err := m.NoteEngine(ctx, m.state.DriverWith[runtime.VolumeDriver]())
	if disk.IsFull(err) {
		return nil // the deletion is final anyway, and must free the space
	}
	return err
}

// servePlanDeletion predicts whether this node would keep the data of a volume.
func (m *Manager) servePlanDeletion(ctx context.Context, req rpc.DeletionRequest) (api.VolumeDeletion, error) {
	if !m.canCopy {
		return api.VolumeDeletion{Outcome: api.DeletionFinal, Reason: "the node's agent cannot access the files of volumes"}, nil
	}

	volume := m.localRecord(req.Name)
	plan, err := m.replicator.PlanDeletion(ctx, req.Name, !volume.Exists())
	if plan.Outcome == api.DeletionRestorable && volume.Exists() && volume.Scratch {
		plan = api.VolumeDeletion{Outcome: api.DeletionFinal, Reason: "it is a scratch volume", LinkTarget: plan.LinkTarget}
	}
	plan.KeepsSnapshots = plan.KeepsSnapshots && !m.failedToSaveSnapshots(req.Name)
	return plan, err
}

// serveListDeleted lists the deleted volumes of this node.
func (m *Manager) serveListDeleted(ctx context.Context, _ rpc.Empty, send func(rpc.DeletedResponse) error) (rpc.DeletedResponse, error) {
	if m.trash.HasMissing() {
		m.trash.Locate(ctx)
	}

	for _, entry := range m.trash.List() {
		deleted := api.DeletedVolume{
			Name: entry.Name, Volume: entry.Volume, Project: entry.Project, Kind: entry.Kind,
			Node: m.state.ID, NodeName: m.cfg.Name,
			DeletedAt: entry.DeletedAt, ExpiresAt: time.Now().Add(entry.Remaining()).UTC().Round(time.Second),
			Size: entry.Size, CreatedAt: entry.CreatedAt, Copies: entry.Copies, Job: entry.Job, Path: entry.MountPath,
		}

		// A volume's own files are newer than a copy beside them, unless the volume only held that copy.
		if entry.Kind == api.DeletedKindCopy || !entry.Has(trash.Data) {
			deleted.Snapshots = replicate.DeletedSnapshots(entry)
		}
		if err := send(rpc.DeletedResponse{Volumes: []api.DeletedVolume{deleted}}); err != nil {
			return rpc.DeletedResponse{}, err
		}
	}
	return rpc.DeletedResponse{}, nil
}

// servePurgeDeleted erases a deleted volume of this node.
func (m *Manager) servePurgeDeleted(ctx context.Context, req rpc.DeletionRequest) (rpc.Empty, error) {
	m.trash.Locate(ctx)
	err := m.trash.Purge(erase.UserRequested, req.Name)
	if err != nil && !errors.Is(err, trash.ErrNotFound) {
		return rpc.Empty{}, api.Errorf(api.VolumeInUse, "node %s cannot purge %s: %v", m.cfg.Name, req.Name, err)
	}
	return rpc.Empty{}, nil
}

// serveRestoreDeleted turns a deleted volume of this node into a new volume. It can be repeated after a crash.
func (m *Manager) serveRestoreDeleted(ctx context.Context, req rpc.RestoreDeletedRequest) (rpc.Empty, error) {
	if !m.canCopy || !api.ValidVolumeName(req.As) {
		return rpc.Empty{}, errNoVolumes
	}

	m.trash.Locate(ctx)
	err := m.trash.Use(req.Name, func(entry *trash.Entry) error {
		former := runtime.Volume{Options: api.NamedVolume(entry.Volume, entry.BoundDir).Options}
		volume := aside.OnSameDisk(runtime.VolumeFiles{Volume: former}, req.As)
		if err := m.fillFromTrash(ctx, entry, volume, req.At); err != nil {
			return err
		}

		// The record comes last, so that no task starts on the volume while it is empty.
		if err := m.recordRestored(ctx, *entry, volume); err != nil {
			return err
		}

		entry.RestoringAs = ""
		return m.trash.Save(entry)
	})
	if err != nil && !errors.As(err, new(*api.Error)) {
		err = m.cannotRestoreError(req.Name, err)
	}
	return rpc.Empty{}, err
}

// recordRestored tells the cluster of the volume that has received the data of an entry. Under its former name, the volume returns to its
// project.
func (m *Manager) recordRestored(ctx context.Context, entry trash.Entry, volume api.Volume) error {
	w := m.state.View()
	if volumes.CanUndelete(w.Index, record.VolumeKey{Name: volume.Source, Engine: w.Engine}, entry.Kind) {
		_, err := m.state.WriteRecords(ctx, "volume "+volume.Source, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
			return c.Volumes.RecordUndeleted(volume, entry.Kind, entry.Incarnation, now)
		})
		return err
	}

	creation := rpc.CreateVolumeRequest{Volume: &volume}
	if volume.Source == entry.Volume {
		creation.Project = entry.Project
	}
	if _, err := m.serveCreateVolume(ctx, creation); err != nil || entry.MountPath == "" {
		return err
	}

	// No task inherits a restored anonymous volume, so commands have to tell users where to mount it.
	_, err := m.state.WriteRecords(ctx, "volume "+volume.Source, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.RecordFormerMount(volume.Source, entry.Job, entry.MountPath, now)
	})
	return err
}

// fillFromTrash creates a volume on the engine, and gives it the data of an entry. It refuses a volume that it has not created itself.
func (m *Manager) fillFromTrash(ctx context.Context, entry *trash.Entry, volume api.Volume, at time.Time) error {
	name := volume.Source
	if entry.RestoringAs != name {
		if entry.RestoringAs != "" && at.IsZero() && !entry.Has(trash.Data) {
			return fmt.Errorf("an interrupted restore has moved the data to volume %s; to finish it, use --as %[1]s", entry.RestoringAs)
		}

		w := m.state.View()
		entry.RestoringAs = name
		entry.Incarnation = w.Index.NextVolumeIncarnation(record.VolumeKey{Name: name, Engine: w.Engine}, time.Now())
		if err := m.trash.Save(entry); err != nil {
			return err
		}
	}

	driver := m.state.DriverWith[runtime.FilesDriver]()
	created, err := driver.MakeVolume(ctx, volume, entry.Incarnation)
	if err != nil {
		return err
	}
	if created.Made != entry.Incarnation {
		return api.Errorf(api.VolumeDiffers, "Docker on %s already has a volume %s: choose another name", m.cfg.Name, name)
	}

	err = m.replicator.RestoreDeleted(ctx, *entry, at)
	if err == nil {
		return nil
	}

	// A deploy must not find an empty volume in place of the data.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoWait)
	defer cancel()
	if empty, _ := m.replicator.IsEmpty(ctx, name); empty {
		err = errors.Join(err, m.replicator.Delete(ctx, name, entry.Incarnation, erase.Unfinished))
	}
	return err
}
