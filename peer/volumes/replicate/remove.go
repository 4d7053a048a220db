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

// SetAsideReplica removes the replica of a volume that is about to get data from elsewhere, and sets it aside if it is complete. The caller must
// hold the lock of the volume.
func (rep *Replicator) SetAsideReplica(ctx context.Context, volume string) error {
	return rep.withParent(ctx, volume, func(p *paths.Parent) error { return rep.removeReplica(ctx, volume, p) })
}

// removeReplica removes the replica next to a volume. If the replica is or was complete, its data is set aside first.
func (rep *Replicator) removeReplica(ctx context.Context, name string, parent *paths.Parent) error {
	replica, err := loadReplicaInfo(parent)
	if err != nil {
		return err
	}
	if replica.status == absent {
		return nil
	}

	eraseReason, err := rep.salvageReplica(ctx, name, parent, replica)
	if err != nil {
		return err
	}

	// Set aside the plain tree that salvaging or an interrupted promotion has left.
	dir := parent.Sibling(replicaDir)
	tree := detachedTree(parent)
	if !parent.IsEmpty(tree) {
		description := fmt.Sprintf("this node's copy of %s from %s, which no task has used",
			name, replica.snapshotTime.Format(time.RFC3339))
		if err := rep.cfg.Aside.Move(ctx, name, parent, tree, description); err != nil {
			return err
		}
	}

	rep.markGone(name)
	return errors.Join(
		erase.Tree(eraseReason, parent.Root, dir),
		parent.RemoveMeta(paths.ReplicaStateFile),
	)
}

// salvageReplica rescues any data worth keeping from a replica that is about to be removed. It returns the justification
// that package erase requires for deleting the rest.
func (rep *Replicator) salvageReplica(
	ctx context.Context, name string, parent *paths.Parent, replica replicaInfo,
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

	interruptedDemotion := replica.state.Adopting && replica.state.Adopted == identity
	if interruptedDemotion && content != paths.Empty {
		return erase.Scratch, nil // the volume still has all the files
	}

	switch replica.status {
	case incomplete:
		return erase.Unfinished, rep.salvageIncomplete(ctx, name, parent)
	case complete:
		return erase.Pruned, rep.salvageComplete(ctx, name, parent)
	default:
		return erase.Pruned, nil // older snapshots are dropped when a replica becomes a volume
	}
}

// salvageIncomplete handles a replica that has no usable snapshot and is about to be removed. If the replica was once
// complete, its index is damaged, so its files are saved in a new volume.
func (rep *Replicator) salvageIncomplete(ctx context.Context, name string, parent *paths.Parent) error {
	root, err := parent.OpenRoot(parent.Sibling(replicaDir))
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

// salvageComplete turns a complete replica into a plain tree, or sets it aside as it is if its index is damaged.
func (rep *Replicator) salvageComplete(ctx context.Context, name string, parent *paths.Parent) error {
	err := rep.detach(ctx, name, parent)
	if errors.Is(err, snapshot.ErrDamaged) {
		return rep.setDamagedAside(ctx, name, parent)
	}
	return err
}

// setDamagedAside sets aside the whole directory of a replica whose index is damaged.
func (rep *Replicator) setDamagedAside(ctx context.Context, name string, parent *paths.Parent) error {
	return rep.cfg.Aside.Move(ctx, name, parent, parent.Sibling(replicaDir),
		"a copy of "+name+" whose file index was damaged: its files are stored under numeric names in the directory named files")
}

// detach rebuilds an ordinary directory tree from a replica, which gives up its older snapshots. The tree is left at
// [snapshot.DetachedTree] in the replica's directory.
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
