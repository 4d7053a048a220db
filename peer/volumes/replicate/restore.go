package replicate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/aside"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// Snapshots returns the times of the snapshots in this node's copy of a volume, the oldest first. It returns none if this node has no
// complete copy.
func (rep *Replicator) Snapshots(ctx context.Context, volume string) ([]time.Time, error) {
	parent, err := rep.openParent(ctx, volume)
	if errors.Is(err, runtime.ErrNoVolume) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer parent.Close()

	status, _, err := statusOf(parent)
	if err != nil {
		return nil, err
	}
	if status != complete {
		return nil, nil
	}
	return listSnapshots(parent)
}

// listSnapshots returns the snapshot times of the copy next to a volume, the oldest first.
func listSnapshots(parent *paths.Parent) ([]time.Time, error) {
	root, err := parent.OpenRoot(parent.Sibling(copyDir))
	if err != nil {
		return nil, err
	}
	defer root.Close()
	return snapshot.List(root)
}

// OnSameDisk returns the definition of a volume named as, whose data will be on the same disk as those of the given volume.
func (rep *Replicator) OnSameDisk(ctx context.Context, volume, as string) (api.Volume, error) {
	files, err := rep.cfg.Engine.VolumeFiles(ctx, volume)
	return aside.OnSameDisk(files, as), err
}

// Restore fills the empty volume newVolume with a snapshot from this node's history of volume. The copy can be
// updated meanwhile. The caller must have created newVolume as [Replicator.OnSameDisk] defines it.
func (rep *Replicator) Restore(ctx context.Context, volume, newVolume string, at time.Time) error {
	sourceDir, err := rep.snapshotSource(ctx, volume, at)
	if err != nil {
		return err
	}
	return rep.restoreFrom(ctx, sourceDir, newVolume, at)
}

// restoreFrom is like Restore, for the copy next to a data directory.
func (rep *Replicator) restoreFrom(ctx context.Context, sourceDir, newVolume string, at time.Time) error {
	ctx, unlock := rep.cfg.Locks.Acquire(ctx, newVolume)
	defer unlock()

	targetFiles, err := rep.cfg.Engine.VolumeFiles(ctx, newVolume)
	if err != nil {
		return err
	}

	source, err := paths.Open(sourceDir)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := paths.Open(targetFiles.Dir)
	if err != nil {
		return err
	}
	defer target.Close()

	content, err := target.Content()
	if err != nil {
		return err
	}
	cloneDir := target.Sibling(copyDir)
	isEmpty := content == paths.Empty && target.IsEmpty(cloneDir)
	if !isEmpty || len(targetFiles.Writers) > 0 {
		return fmt.Errorf("volume %s already contains data or is in use", newVolume)
	}

	restoreErr := restoreInto(ctx, target, source, at)
	cleanupErr := erase.Tree(erase.Scratch, target.Root, cloneDir)
	return errors.Join(restoreErr, cleanupErr)
}

// restoreInto clones the source's copy, rolls the clone back to a snapshot, and installs it as the target's data.
func restoreInto(ctx context.Context, target, source *paths.Parent, snapshotTime time.Time) error {
	if err := cloneCopy(ctx, target, source); err != nil {
		return err
	}
	clone, err := openStore(target, ctx.Err)
	if err != nil {
		return err
	}
	defer clone.Close()

	stores := []*snapshot.Store{clone}
	if err := snapshot.CommitOrAbort(stores); err != nil {
		return err
	}
	if err := clone.Rollback(snapshotTime); err != nil {
		return err
	}

	if err := installTrees([]*paths.Parent{target}, stores); err != nil {
		return err
	}
	return target.MarkForeign() // protects the restored files as a user's data
}

// cloneCopy replaces the copy directory of the target with a clone of the source's copy.
func cloneCopy(ctx context.Context, target, source *paths.Parent) error {
	dir := target.Sibling(copyDir)
	err := errors.Join(
		erase.Tree(erase.Scratch, target.Root, dir),
		target.Mkdir(dir, 0o700),
	)
	if err != nil {
		return err
	}

	sourcePath := filepath.Join(source.Name(), source.Sibling(copyDir))
	targetPath := filepath.Join(target.Name(), dir)
	return paths.InCommonRoot(sourcePath, targetPath, func(root *os.Root, from, to string) error {
		return snapshot.Clone(ctx, root, from, to)
	})
}
