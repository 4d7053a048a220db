package replicate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// SetAsideCopy removes the copy of a volume that is about to get data from elsewhere, and sets it aside if it is complete. The caller must
// hold the lock of the volume.
func (rep *Replicator) SetAsideCopy(ctx context.Context, volume string) error {
	return rep.withParent(ctx, volume, func(p *paths.Parent) error { return rep.removeCopy(ctx, volume, p) })
}

// removeCopy removes the copy next to a volume. If the copy is or was complete, its data is set aside first.
func (rep *Replicator) removeCopy(ctx context.Context, name string, parent *paths.Parent) error {
	volumeCopy, err := loadCopyInfo(parent)
	if err != nil {
		return err
	}
	if volumeCopy.status == absent {
		return nil
	}

	eraseReason, err := rep.salvageCopy(ctx, name, parent, volumeCopy)
	if err != nil {
		return err
	}

	// Set aside the plain tree that salvaging or an interrupted promotion has left.
	dir := parent.Sibling(copyDir)
	tree := detachedTree(parent)
	if !parent.IsEmpty(tree) {
		description := fmt.Sprintf("this node's copy of %s from %s, which no task has used",
			name, volumeCopy.snapshotTime.Format(time.RFC3339))
		if err := rep.cfg.Aside.Move(ctx, name, parent, tree, description); err != nil {
			return err
		}
	}

	rep.markGone(name)
	return errors.Join(
		erase.Tree(eraseReason, parent.Root, dir),
		parent.RemoveMeta(paths.CopyStateFile),
	)
}

// salvageCopy rescues any data worth keeping from a copy that is about to be removed. It returns the justification
// that package erase requires for deleting the rest.
func (rep *Replicator) salvageCopy(
	ctx context.Context, name string, parent *paths.Parent, volumeCopy copyInfo,
) (erase.Reason, error) {
	var none erase.Reason
	content, err := parent.Content()
	if err != nil {
		return none, err
	}
	identity, err := parent.Identity()
	if err != nil {
		return none, err
	}

	interruptedDemotion := volumeCopy.state.Adopting && volumeCopy.state.Adopted == identity
	if interruptedDemotion && content != paths.Empty {
		return erase.Scratch, nil // the volume still has all the files
	}

	switch volumeCopy.status {
	case incomplete:
		return erase.Unfinished, rep.salvageIncomplete(ctx, name, parent)
	case complete:
		return erase.Pruned, rep.salvageComplete(ctx, name, parent)
	default:
		return erase.Pruned, nil // older snapshots are dropped when a copy becomes a volume
	}
}

// salvageIncomplete handles a copy that has no usable snapshot and is about to be removed. If the copy was once
// complete, its index is damaged, so its files are saved in a new volume.
func (rep *Replicator) salvageIncomplete(ctx context.Context, name string, parent *paths.Parent) error {
	root, err := parent.OpenRoot(parent.Sibling(copyDir))
	if err != nil {
		return err
	}
	wasComplete := snapshot.WasComplete(root)
	_ = root.Close()

	if !wasComplete {
		return nil
	}
	return rep.setDamagedAside(ctx, name, parent)
}

// salvageComplete turns a complete copy into a plain tree, or sets it aside as it is if its index is damaged.
func (rep *Replicator) salvageComplete(ctx context.Context, name string, parent *paths.Parent) error {
	err := rep.detach(ctx, name, parent)
	if errors.Is(err, snapshot.ErrDamaged) {
		return rep.setDamagedAside(ctx, name, parent)
	}
	return err
}

// setDamagedAside sets aside the whole directory of a copy whose index is damaged.
func (rep *Replicator) setDamagedAside(ctx context.Context, name string, parent *paths.Parent) error {
	return rep.cfg.Aside.Move(ctx, name, parent, parent.Sibling(copyDir),
		"a copy of "+name+" whose file index was damaged: its files are stored under numeric names in the directory named files")
}

// detach rebuilds an ordinary directory tree from a copy, which gives up its older snapshots. The tree is left at
// [snapshot.DetachedTree] in the copy's directory.
func (rep *Replicator) detach(ctx context.Context, name string, parent *paths.Parent) error {
	store, err := openStore(parent, ctx.Err)
	if err != nil {
		return err
	}
	defer store.Close()

	if err := rep.commitOrAbort([]*snapshot.Store{store}); err != nil {
		return err
	}
	if err := store.BuildTree(); err != nil {
		return err
	}

	if times, _ := listSnapshots(parent); len(times) > 1 { // there is no event if the snapshots cannot be listed
		rep.notify(name, api.EventVolumeHistory, "this copy is being set aside, without its %d earlier snapshots", len(times)-1)
	}
	return store.Detach()
}
