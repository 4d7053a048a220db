package replicate

import (
	"context"
	"errors"
	"os"
	"path"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// A copy is promoted on the disk before the cluster's table names its node as the primary. If that record never comes, this file turns
// the volume back into the copy that it was. A promotion leaves the index and the earlier snapshots in place, and only moves the files.

// promotionGrace is how long a promotion that another node has asked for is not reverted. It covers the time until that node's record
// arrives.
const promotionGrace = 10 * time.Minute

// awaitsRecord reports whether a record from another node may still make this node the primary of a promoted copy. After a failover
// of its own, a node writes that record itself.
func (r copyInfo) awaitsRecord(cluster VolumeInfo, now time.Time) bool {
	if !r.isPromotedButUnused(cluster.TasksLeftAt) || r.isFailoverOf(cluster.Node) {
		return false
	}
	return now.Sub(r.state.TakenAt).Abs() < promotionGrace
}

// isPromotedInVain reports whether the copy was promoted, and no record is known or expected that lets tasks use it.
func (r copyInfo) isPromotedInVain(cluster VolumeInfo, now time.Time) bool {
	return r.isPromotedButUnused(cluster.TasksLeftAt) && !cluster.IsOriginal && !r.awaitsRecord(cluster, now)
}

// isFailoverOf reports whether that node has promoted the copy in a failover of its own.
func (r copyInfo) isFailoverOf(node string) bool {
	return r.status == consumed && r.state.FailoverBy != "" && r.state.FailoverBy == node
}

// AbandonFailover restores the copies that this node has promoted in a failover which has ended without a record. It does nothing
// for the other volumes, and can be called again after an error.
func (rep *Replicator) AbandonFailover(ctx context.Context, volumes []string) (err error) {
	for _, name := range volumes {
		err = errors.Join(err, rep.withParent(ctx, name, func(parent *paths.Parent) error {
			return rep.abandonFailoverOf(ctx, name, parent)
		}))
	}
	return err
}

func (rep *Replicator) abandonFailoverOf(ctx context.Context, name string, parent *paths.Parent) error {
	// Look before taking the lock, which would break off an update of the copy.
	node := rep.volumeInfo(name).Node
	volumeCopy, err := loadCopyInfo(parent)
	if err != nil || !volumeCopy.isFailoverOf(node) {
		return err
	}

	_, unlock := rep.cfg.Locks.Acquire(ctx, name)
	defer unlock()
	return rep.revertPromotion(ctx, name, parent)
}

// revertPromotion turns a promoted volume back into its copy. It does nothing if the volume may be in use, may yet become the primary,
// or has changed since. The caller must hold the lock of the volume.
func (rep *Replicator) revertPromotion(ctx context.Context, name string, parent *paths.Parent) error {
	volumeCopy, err := loadCopyInfo(parent)
	if err != nil || volumeCopy.status != consumed {
		return err
	}

	files, err := rep.cfg.Engine.VolumeFiles(ctx, name)
	if err != nil {
		return err
	}
	if isInUse := len(files.Writers) > 0 || parent.CheckReplaceable() != nil; isInUse {
		return nil
	}

	// If the record arrives after this look at the table, Revive waits for the lock and fills the volume again.
	rep.reverting.Lock()
	defer rep.reverting.Unlock()
	if !volumeCopy.isPromotedInVain(rep.volumeInfo(name), rep.now()) {
		return nil
	}

	store, err := openStore(parent, ctx.Err)
	if err != nil {
		return err
	}
	defer store.Close()

	tree, err := unchangedTree(parent, store)
	if err != nil || tree == "" {
		return err
	}
	if err := uninstallTree(parent, store, tree); err != nil {
		return err
	}

	rep.markComplete(name)
	rep.notify(name, api.EventVolumeHistory, "this copy has not become the primary after all, and keeps its snapshots")
	return nil
}

// detachedTree returns the path, within a volume's parent, of the plain tree that a promotion installs.
func detachedTree(parent *paths.Parent) string {
	return path.Join(parent.Sibling(copyDir), snapshot.DetachedTree)
}

// unchangedTree returns the directory to which a promotion has moved the files of a copy, or "" if they are no longer its snapshot.
func unchangedTree(parent *paths.Parent, store *snapshot.Store) (string, error) {
	content, err := parent.Content()
	if err != nil || content == paths.Foreign || !store.Detached() {
		return "", err
	}

	tree := detachedTree(parent)
	if content == paths.Transferred {
		if !parent.IsEmpty(tree) {
			return "", nil // the volume's data has come from elsewhere
		}
		tree = parent.Data
	}

	// The data also counts as transferred if tasks have changed it, and a move has sent it since.
	var matches bool
	err = withRoot(parent.Root, tree, func(root *os.Root) (err error) {
		matches, err = store.Matches(root)
		return err
	})
	if !matches {
		return "", err
	}
	return tree, nil
}

// uninstallTree empties a promoted volume, and gives its files back to the copy. A crash leaves them where an interrupted promotion
// can leave them too, so the work can go on in either direction.
func uninstallTree(parent *paths.Parent, store *snapshot.Store, tree string) error {
	if tree == parent.Data {
		if err := parent.Swap(parent, detachedTree(parent)); err != nil {
			return err
		}
	}

	err := errors.Join(
		parent.RemoveMeta(paths.TimelineFile, paths.LineageFile, paths.PromotionFile),
		parent.MarkForeign(),
	)
	if err != nil {
		return err
	}
	return store.Reattach()
}
