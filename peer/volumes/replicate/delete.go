package replicate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/trash"
	"github.com/exitae337/orchestergo/runtime"
)

// Delete deletes a volume with its copy and snapshots, but keeps a bound host directory. The incarnation distinguishes
// the volume from a later one of the same name.
//
// If why is [erase.UserRequested], the data moves to the trash. Otherwise complete data is first saved in a new volume. Delete can be
// called again after an error.
func (rep *Replicator) Delete(ctx context.Context, volume string, incarnation int64, why erase.Reason) error {
	files, err := rep.cfg.Engine.VolumeFiles(ctx, volume)
	if errors.Is(err, runtime.ErrNoDirectory) && canRecreateDir(files, incarnation) && !rep.isInTrash(volume, why) {
		// Recreate the missing data directory, since a copy may be stored next to it.
		if _, err := rep.cfg.Engine.MakeVolume(ctx, api.NamedVolume(volume, ""), incarnation); err != nil {
			return err
		}
		files, err = rep.cfg.Engine.VolumeFiles(ctx, volume)
	}
	if err != nil {
		return rep.deleteInaccessible(ctx, volume, incarnation, why, err)
	}

	allowed, err := rep.mayDelete(ctx, volume, incarnation, files, why)
	if err != nil {
		return err
	}
	if !allowed {
		return nil
	}
	return rep.deleteFiles(ctx, volume, incarnation, files, why)
}

// trashEntry returns the entry that keeps the data of a deletion, or nil if none does.
func (rep *Replicator) trashEntry(volume string, why erase.Reason) *trash.Entry {
	if rep.cfg.Trash == nil || why != erase.UserRequested {
		return nil
	}
	return rep.cfg.TrashEntry(volume)
}

// isInTrash reports whether an interrupted deletion has already moved the data of a volume.
func (rep *Replicator) isInTrash(volume string, why erase.Reason) bool {
	entry := rep.trashEntry(volume, why)
	return entry != nil && slices.ContainsFunc(rep.cfg.Trash.List(), func(kept trash.Entry) bool { return kept.Name == entry.Name })
}

// canRecreateDir reports whether orch created the volume with this incarnation, and without a host directory.
func canRecreateDir(files runtime.VolumeFiles, incarnation int64) bool {
	return incarnation != 0 && files.Made == incarnation && files.BoundDir() == ""
}

// deleteInaccessible deletes a volume whose files this node cannot reach, if that is safe. The decision depends on
// accessErr, the error from looking up the files.
func (rep *Replicator) deleteInaccessible(
	ctx context.Context, volume string, incarnation int64, why erase.Reason, accessErr error,
) error {
	removeFromEngine := func() error { return rep.cfg.Engine.RemoveVolume(ctx, volume, incarnation) }

	var hidden runtime.HiddenError
	switch {
	case errors.As(accessErr, &hidden):
		// The volume may contain data, so it is only deleted if a user has named it.
		if why != erase.UserRequested {
			return rep.reportUndeletedVolume(ctx, volume, accessErr)
		}
		return erase.Do(why, volume, removeFromEngine)
	case errors.Is(accessErr, runtime.ErrNoDirectory):
		return erase.Do(why, volume, removeFromEngine)
	case errors.Is(accessErr, runtime.ErrNoVolume):
		return nil
	default:
		return accessErr
	}
}

// mayDelete reports whether the existing volume is the one that a deletion is meant for. Names can be reused, so orch
// labels each volume that it creates with a number, the incarnation.
func (rep *Replicator) mayDelete(
	ctx context.Context, volume string, incarnation int64, files runtime.VolumeFiles, why erase.Reason,
) (bool, error) {
	if incarnation == 0 { // the request is not for a volume that orch has created
		return false, nil
	}

	createdByOrch := files.Made != 0
	if createdByOrch {
		return files.Made == incarnation, nil
	}

	// A user's volume is left alone, unless the user has named it or a demotion has turned it into a copy.
	if why == erase.UserRequested {
		return true, nil
	}
	return rep.MayHaveUnsentWrites(ctx, volume)
}

// deleteFiles deletes a volume whose files this node can access, together with its copy.
func (rep *Replicator) deleteFiles(
	ctx context.Context, volume string, incarnation int64, files runtime.VolumeFiles, why erase.Reason,
) error {
	if len(files.Writers) > 0 && !dataSurvivesRemoval(files) {
		return volumeInUseError(volume, files)
	}

	_, unlock := rep.cfg.Locks.Acquire(ctx, volume)
	defer unlock()
	parent, err := paths.Open(files.Dir)
	if err != nil {
		return err
	}
	defer parent.Close()

	if why != erase.UserRequested { // no user has asked for this data to be deleted
		if err := rep.setAsideBeforeDelete(ctx, volume, parent, files); err != nil {
			return err
		}
	}

	rep.markGone(volume)
	err = rep.removeKeeping(ctx, rep.trashEntry(volume, why), doomedVolume{files: files, parent: parent}, func() error {
		// Remove the copy first, since an exited container can block the removal of the volume for a day.
		if err := parent.RemoveSiblings(why); err != nil {
			return err
		}

		removeFromEngine := func() error { return rep.cfg.Engine.RemoveVolume(ctx, volume, incarnation) }
		if dataSurvivesRemoval(files) {
			return erase.Do(why, volume, removeFromEngine)
		}
		return erase.Dir(why, files.Dir, removeFromEngine)
	})
	if errors.Is(err, erase.ErrMounted) {
		rep.reportMounted(volume, incarnation, err)
	}
	return err
}

// dataSurvivesRemoval reports whether the engine keeps the data directory when it is asked to remove the volume.
// The engine deletes neither a host directory nor a volume that orch has not created.
func dataSurvivesRemoval(files runtime.VolumeFiles) bool {
	return files.BoundDir() != "" || files.Made == 0
}

// reportMounted publishes an event that a mount blocks the deletion of a volume, once per incarnation.
func (rep *Replicator) reportMounted(volume string, incarnation int64, err error) {
	key := fmt.Sprint(volume, "/", incarnation)
	_, published := rep.undeleted.LoadOrStore(key, true)
	if !published {
		rep.notify(volume, api.EventVolumeRemoved, "cannot delete the volume yet: %v; unmount the file system first", err)
	}
}

// reportUndeletedVolume publishes an event that a volume was kept because this node cannot check it for data.
func (rep *Replicator) reportUndeletedVolume(ctx context.Context, volume string, accessErr error) error {
	lost, err := rep.cfg.Engine.LostVolumes(ctx, []string{volume})
	if err != nil {
		return err
	}
	if len(lost) > 0 { // the volume is already gone
		return nil
	}

	rep.notify(volume, api.EventVolumeRemoved,
		"the volume is no longer needed, but was kept because orch cannot check it for data (%v). To delete it, run on the node: "+
			"docker volume rm %s",
		accessErr, volume)
	return nil
}

// setAsideBeforeDelete moves a volume's data and its complete copy, if any, to new volumes, so that deleting the volume
// loses nothing.
func (rep *Replicator) setAsideBeforeDelete(
	ctx context.Context, volume string, parent *paths.Parent, files runtime.VolumeFiles,
) error {
	// removeCopy sets the copy aside if it is complete.
	if err := rep.removeCopy(ctx, volume, parent); err != nil {
		return err
	}
	if dataSurvivesRemoval(files) || parent.IsEmpty(parent.Data) {
		return nil // no data is at risk
	}

	if err := parent.CheckReplaceable(); err != nil {
		return err
	}
	description := "unexpected data found in volume " + volume + " on this node, which orch no longer needs"
	return rep.cfg.Aside.Move(ctx, volume, parent, parent.Data, description)
}
