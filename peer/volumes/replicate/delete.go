package replicate

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/runtime"
)

// Delete deletes a volume with its replica and snapshots, if the engine has labelled it with this incarnation. A host directory that the
// volume is bound to stays. Unless why is [erase.Named], only incomplete data are deleted, and complete ones are set aside. After an
// error, Delete can be called again.
func (rep *Replicator) Delete(ctx context.Context, volume string, incarnation int64, why erase.Reason) error {
	named := why == erase.Named
	files, err := rep.cfg.Engine.VolumeFiles(ctx, volume)
	// Recreate a missing data directory, since a replica may lie next to it.
	if errors.Is(err, runtime.ErrNoDirectory) && incarnation != 0 && files.Made == incarnation && files.BoundDir() == "" {
		if _, err := rep.cfg.Engine.MakeVolume(ctx, api.NamedVolume(volume, ""), incarnation); err != nil {
			return err
		}
		files, err = rep.cfg.Engine.VolumeFiles(ctx, volume)
	}
	hidden := errors.As(err, new(runtime.HiddenError))
	switch {
	case hidden && !named:
		return rep.reportHidden(ctx, volume, err)
	case hidden, errors.Is(err, runtime.ErrNoDirectory):
		return erase.Do(why, volume, func() error { return rep.cfg.Engine.RemoveVolume(ctx, volume, incarnation) })
	case errors.Is(err, runtime.ErrNoVolume):
		return nil
	case err != nil:
		return err
	case incarnation == 0, files.Made != incarnation && files.Made != 0: // the volume is not the one that orch has created
		return nil
	case files.Made == 0 && !named: // of a user's volume, only the replica that a demotion has made is set aside
		if unproven, err := rep.IsUnproven(ctx, volume); err != nil || !unproven {
			return err
		}
	}
	return rep.deleteFiles(ctx, volume, incarnation, files, why)
}

// deleteFiles is [Replicator.Delete] for a volume that may be deleted, and whose files this node sees.
func (rep *Replicator) deleteFiles(
	ctx context.Context, volume string, incarnation int64, files runtime.VolumeFiles, why erase.Reason,
) error {
	remove := func() error { return rep.cfg.Engine.RemoveVolume(ctx, volume, incarnation) }
	stays := files.BoundDir() != "" || files.Made == 0 // the engine deletes neither a host directory nor a volume that orch has not created
	if len(files.Writers) > 0 && !stays {
		return fmt.Errorf("container %s is using volume %s", strings.Join(files.Writers, ", "), volume)
	}
	_, end := rep.cfg.Locks.Acquire(ctx, volume)
	defer end()
	p, err := paths.Open(files.Dir)
	if err != nil {
		return err
	}
	defer p.Close()
	if why != erase.Named {
		if err := rep.rescue(ctx, volume, p, stays); err != nil {
			return err
		}
	}
	rep.markGone(volume)
	if err := p.RemoveSiblings(why); err != nil { // first, since an exited container can block the removal of the volume for a day
		return err
	}
	if stays {
		return erase.Do(why, volume, remove)
	}
	err = erase.Dir(why, files.Dir, remove)
	if errors.Is(err, erase.ErrMounted) {
		if _, published := rep.undeleted.LoadOrStore(fmt.Sprint(volume, "/", incarnation), true); !published {
			rep.notify(volume, api.EventVolumeRemoved, "cannot delete the volume yet: %v; unmount the file system first", err)
		}
	}
	return err
}

// reportHidden publishes an event that a volume is not deleted because this node cannot read it, and so cannot tell whether it has data.
func (rep *Replicator) reportHidden(ctx context.Context, volume string, why error) error {
	lost, err := rep.cfg.Engine.LostVolumes(ctx, []string{volume})
	if err == nil && len(lost) == 0 {
		rep.notify(volume, api.EventVolumeRemoved,
			"the volume is no longer needed, but was kept because orch cannot check it for data (%v). To delete it, run on the node: "+
				"docker volume rm %s",
			why, volume)
	}
	return err
}

// rescue sets aside the complete replica and the data of a volume that is about to be deleted. stays says that the data directory
// survives the deletion, so that its data can stay where they are.
func (rep *Replicator) rescue(ctx context.Context, volume string, p *paths.Parent, stays bool) error {
	if err := rep.removeReplica(ctx, volume, p); err != nil || stays || p.IsEmpty(p.Data) {
		return err
	}
	if err := p.CheckReplaceable(); err != nil {
		return err
	}
	return rep.cfg.Aside.Move(ctx, volume, p, p.Data,
		"unexpected data found in volume "+volume+" on this node, which orch no longer needs")
}
