package replicate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// SnapshotTime returns the time of the snapshot that this node's copies of a volume group share, or the zero time if one of them is not
// complete. volumes must be all volumes of the group.
func (rep *Replicator) SnapshotTime(ctx context.Context, volumes []string) (at time.Time, err error) {
	roots, err := rep.openCopies(ctx, volumes)
	if err != nil || len(roots) == 0 {
		return at, err
	}
	defer closeRoots(roots)
	return snapshot.Time(roots)
}

// PromoteOptions says under which conditions copies are promoted.
type PromoteOptions struct {
	Planned      bool // a planned move: the primary has just verified and updated the copies, so they are not read again
	Failover     bool // this node fails over by itself, and accepts no primary until it has stored the record or given up
	AcceptDamage bool // a user accepts the copies even if files are damaged or missing
}

// Promote turns the copies of a volume group into plain volumes for a failover to this node, and returns their snapshot time. It
// saves their snapshots first. [Replicator.AbandonFailover] or the next update by a primary turns the volumes into copies again. If
// Promote fails or the node crashes, SnapshotTime still returns the same time, and Promote can be called again, until a task has changed
// the data.
func (rep *Replicator) Promote(ctx context.Context, volumes []string) (time.Time, error) {
	return rep.PromoteWith(ctx, volumes, PromoteOptions{Failover: true})
}

// PromoteWith turns this node's copies into the live data of their volumes, and returns the time of the snapshot used.
// Unlike [Replicator.Promote], it takes options for a planned move or for damaged copies.
func (rep *Replicator) PromoteWith(ctx context.Context, volumes []string, opts PromoteOptions) (snapshotTime time.Time, err error) {
	names := slices.Sorted(slices.Values(volumes))
	_, unlock := rep.lockVolumes(ctx, names) // an old primary that reconnects has to wait
	defer unlock()

	snapshotTime, err = rep.SnapshotTime(ctx, names)
	if err != nil {
		return snapshotTime, err
	}
	if snapshotTime.IsZero() {
		return snapshotTime, fmt.Errorf("this node has no complete copy of volume %s", strings.Join(names, ", "))
	}

	group := &promotion{volumes: names, snapshotTime: snapshotTime, options: opts}
	defer group.close()
	for _, name := range names {
		if err := rep.openForPromotion(ctx, group, name); err != nil {
			return snapshotTime, err
		}
	}
	if err := rep.commitOrAbort(group.stores); err != nil {
		return snapshotTime, err
	}
	if err := rep.checkDamage(ctx, group); err != nil {
		return snapshotTime, err
	}

	limited, cancel := context.WithTimeout(ctx, duplicateWait)
	defer cancel()
	allowDuplicates := rep.awaitDuplicates(limited, names)
	defer allowDuplicates()
	if !opts.Planned && rep.cfg.KeepSnapshots != nil { // a planned move has saved them while its tasks ran
		rep.keepSnapshots(limited, names)
	}
	return snapshotTime, rep.promoteOpened(ctx, group)
}

// promotion holds the copies of a volume group while they are promoted.
type promotion struct {
	volumes      []string
	parents      []*paths.Parent   // one for each volume
	stores       []*snapshot.Store // one for each volume
	snapshotTime time.Time
	options      PromoteOptions
	damaged      bool // a copy has damaged or missing files
}

func (p *promotion) close() {
	closeStores(p.stores)
	for _, parent := range p.parents {
		_ = parent.Close()
	}
}

// openForPromotion opens a volume whose copy is about to become its live data, and checks that the data directory can
// be replaced. Everything that it opens is added to group, and closed with it.
func (rep *Replicator) openForPromotion(ctx context.Context, group *promotion, name string) error {
	files, err := rep.cfg.Engine.VolumeFiles(ctx, name)
	if err != nil {
		return err
	}
	parent, err := paths.Open(files.Dir)
	if err != nil {
		return err
	}
	group.parents = append(group.parents, parent)

	if err := parent.CheckReplaceable(); err != nil {
		return err
	}
	content, err := parent.Content()
	if err != nil {
		return err
	}
	awaitsInstall := content == paths.Empty
	if awaitsInstall && len(files.Writers) > 0 {
		return volumeInUseError(name, files)
	}

	store, err := openStore(parent, ctx.Err)
	if err != nil {
		return err
	}
	group.stores = append(group.stores, store)
	return nil
}

// promoteOpened installs the copies of a group as the data of their volumes. The caller must hold the locks of the volumes.
func (rep *Replicator) promoteOpened(ctx context.Context, group *promotion) error {
	rep.changing.RLock()
	defer rep.changing.RUnlock()

	for i, parent := range group.parents {
		if err := rep.recordPromotion(group.volumes[i], parent, group.options); err != nil {
			return err
		}
	}

	if err := installTrees(group.parents, group.stores); err != nil {
		return err
	}

	for i, parent := range group.parents {
		rep.markGone(group.volumes[i])
		if err := group.initPrimary(ctx, parent); err != nil {
			return err
		}
	}
	return nil
}

// checkDamage fails if a copy of the group has damaged files. If the user accepts the damage, it marks the group
// as damaged and publishes an event instead.
func (rep *Replicator) checkDamage(ctx context.Context, group *promotion) error {
	verify := !group.options.Planned // a planned move has just verified the copies
	damaged, err := rep.damagedFiles(ctx, group.volumes, verify)
	if err != nil {
		return err
	}
	if len(damaged) == 0 {
		return nil
	}

	acceptsDamage := group.options.AcceptDamage
	if !acceptsDamage {
		return fmt.Errorf("%w: %s", snapshot.ErrDamaged, quoteFew(damaged))
	}

	group.damaged = true
	rep.notify(strings.Join(group.volumes, ", "), api.EventVolumeDamaged,
		"tasks will use a copy with damaged or missing files: %s", quoteFew(damaged))
	return nil
}

// recordPromotion saves when and for whom a copy is promoted.
func (rep *Replicator) recordPromotion(name string, parent *paths.Parent, opts PromoteOptions) error {
	volumeCopy, err := loadCopyInfo(parent)
	if err != nil {
		return err
	}

	cluster := rep.volumeInfo(name)
	if opts.Failover && volumeCopy.awaitsRecord(cluster, rep.now()) {
		return nil // the end of this failover must not revert what another node has asked for
	}

	state := volumeCopy.state
	state.TakenAt = rep.now()
	state.FailoverBy = ""
	if opts.Failover {
		state.FailoverBy = cluster.Node
	}
	return parent.SaveMeta(paths.CopyStateFile, state)
}

// Revive fills a volume in which the cluster expects live data, but which is still a copy. Its host may have been restored from an old
// backup, or the record of a promotion may have arrived after that was reverted. Revive does nothing unless it finds the copy's files.
func (rep *Replicator) Revive(ctx context.Context, volume string, opts PromoteOptions) error {
	var hasCopy, hasData bool
	_ = rep.withParent(ctx, volume, func(parent *paths.Parent) error { // the next use of the volume reports any error
		rep.reverting.RLock()
		defer rep.reverting.RUnlock()

		hasData = !parent.IsEmpty(parent.Data)
		awaitsInstall := !hasData && !parent.IsEmpty(detachedTree(parent))
		hasCopy = hasCompleteCopy(parent) || awaitsInstall
		return nil
	})
	if !hasCopy {
		return nil
	}

	if hasData {
		// Keep the data. Set the copy aside, since no listing would show it here.
		_, unlock := rep.cfg.Locks.Acquire(ctx, volume)
		defer unlock()
		return rep.SetAsideCopy(ctx, volume)
	}

	// Fill the empty volume from the copy. This data is old, so newer copies will refuse to follow it.
	if _, err := rep.PromoteWith(ctx, []string{volume}, opts); err != nil {
		return fmt.Errorf("volume %s is empty, possibly because this node was restored to an earlier state, "+
			"and the local copy cannot be used: %w", volume, err)
	}
	return nil
}

// installTrees rebuilds an ordinary directory tree from each copy (stores[i]), and makes it the data directory of the
// volume (parents[i]). It can be called again after an error.
func installTrees(parents []*paths.Parent, stores []*snapshot.Store) error {
	// Build all trees before the first one is installed.
	var pending []int
	for i, parent := range parents {
		content, err := parent.Content()
		if err != nil {
			return err
		}
		if content == paths.Transferred {
			continue // an earlier call has installed the tree
		}

		pending = append(pending, i)
		if stores[i].Detached() {
			continue // an earlier call has built the tree
		}
		if err := stores[i].BuildTree(); err != nil {
			return err
		}
	}

	for _, i := range pending {
		if err := stores[i].Detach(); err != nil {
			return err
		}
		if err := parents[i].Install(detachedTree(parents[i])); err != nil {
			return err
		}
	}
	return nil
}

// CheckPromotable returns an error if the copy of one of the volumes can be neither promoted nor updated.
// If several volumes have a problem, it returns the last one.
func (rep *Replicator) CheckPromotable(ctx context.Context, volumes []string) error {
	var lastErr error
	for _, name := range volumes {
		if err := rep.checkVolumePromotable(ctx, name); err != nil {
			lastErr = err
		}
	}
	return lastErr
}

// checkVolumePromotable fails if a failover could not put the copy in the volume's place. That is the case if the
// volume's directory is missing or already contains data.
func (rep *Replicator) checkVolumePromotable(ctx context.Context, name string) error {
	parent, err := rep.openParent(ctx, name)
	if err != nil {
		if errors.Is(err, runtime.ErrNoDirectory) {
			return fmt.Errorf("the directory of %s does not exist on the node: mount its disk", name)
		}
		return nil // other errors are reported elsewhere
	}
	defer parent.Close()

	if hasCompleteCopy(parent) && !parent.IsEmpty(parent.Data) {
		return foreignDataError(errCopyUnusable, parent)
	}
	return nil
}

// Damaged lists the files in the copies of the volumes that are missing, have the wrong size, or are known to differ from their
// checksums. It does not verify the other files.
func (rep *Replicator) Damaged(ctx context.Context, volumes []string) ([]string, error) {
	const verify = false
	return rep.damagedFiles(ctx, volumes, verify)
}

// Promotion limits what it reads of a volume, both to verify it and to record checksums. Reading more would
// keep the tasks waiting.
const (
	maxPromotionBytes = 256 << 20
	maxPromotionFiles = 20_000
)

var errLarge = errors.New("the copy is too large to be read now")

// damagedFiles lists the files in the copies that are known to be damaged.
// If verify is set, it first reads small copies to discover new damage.
func (rep *Replicator) damagedFiles(ctx context.Context, volumes []string, verify bool) ([]string, error) {
	roots, err := rep.openCopies(ctx, volumes)
	if err != nil {
		return nil, err
	}
	defer closeRoots(roots)

	// Skip the copies that have no files left, for example after a promotion.
	withFiles := slices.DeleteFunc(slices.Clone(roots), snapshot.IsDetachedOrLost)

	var damaged []string
	for _, root := range withFiles {
		if verify {
			if err := verifyIfSmall(ctx, root); err != nil {
				return nil, err
			}
		}
		names, err := snapshot.Check(root)
		if err != nil {
			return nil, err
		}
		damaged = append(damaged, names...)
	}
	return damaged, nil
}

// verifyIfSmall verifies a copy against its checksums, unless it is larger than maxPromotionBytes.
// Any damage is recorded with the copy.
func verifyIfSmall(ctx context.Context, root *os.Root) error {
	abortIfLarge := func(_, totalSize int64) error {
		if totalSize > maxPromotionBytes {
			return errLarge
		}
		return nil
	}

	_, err := snapshot.Verify(ctx, root, abortIfLarge)
	if errors.Is(err, errLarge) {
		return nil
	}
	return err
}

// initPrimary writes the metadata of a volume whose copy has just become the live data. It saves the history of
// snapshots and moves and, after a failover, checksums of the files. It must run before any task writes to the volume.
func (p *promotion) initPrimary(ctx context.Context, parent *paths.Parent) error {
	state, err := loadCopyState(parent)
	if err != nil {
		return err
	}

	timeline, lineage := p.ancestryOf(state)
	err = errors.Join(
		ancestry.SaveTimeline(parent, timeline),
		ancestry.SaveLineage(parent, lineage),
	)
	if err == nil && !p.options.Planned {
		return savePromotionChecksums(ctx, parent)
	}

	// No checksums are saved, so remove those of an earlier promotion.
	removeErr := parent.RemoveMeta(paths.PromotionFile)
	return errors.Join(err, removeErr)
}

// ancestryOf returns the history that a volume inherits when its copy becomes the live data. The timeline lists past
// snapshots, and the lineage lists past moves between nodes.
func (p *promotion) ancestryOf(state copyState) (ancestry.Timeline, ancestry.Lineage) {
	if p.damaged {
		// Start a new timeline just after the snapshot, so that other copies set their intact files aside.
		var empty ancestry.Timeline
		return empty.Resume(p.snapshotTime.Add(time.Millisecond)), nil
	}

	timeline := state.Timeline.Extend(p.snapshotTime)
	if p.snapshotTime.Before(state.LineageAt) {
		return timeline, nil // the saved lineage only applies to later snapshots
	}
	return timeline, state.Lineage
}

// savePromotionChecksums records which files a volume has right after a failover. Other copies are later compared with
// this list, so that files which tasks have changed since do not look lost. It reads at most maxPromotionFiles files and
// maxPromotionBytes bytes.
func savePromotionChecksums(ctx context.Context, volumeDir *paths.Parent) error {
	identity, err := volumeDir.Identity()
	if err != nil {
		return err
	}
	data, err := volumeDir.OpenRoot(volumeDir.Data)
	if err != nil {
		return err
	}
	defer data.Close()

	// Files beyond either limit get no checksum, and are dropped from the list below.
	bytesLeft := int64(maxPromotionBytes)
	fileCount := 0
	shouldRead := func(_ string, size int64) bool {
		fileCount++
		if fileCount > maxPromotionFiles || size > bytesLeft {
			return false
		}
		bytesLeft -= size
		return true
	}
	files, err := dirsync.Checksums(ctx, data, shouldRead)
	if err != nil {
		return err
	}

	// An item with neither a checksum nor a link target cannot be compared.
	for name, item := range files {
		if item.Sum == 0 && item.Link == "" {
			delete(files, name)
		}
	}
	return volumeDir.SaveMeta(paths.PromotionFile, promotionChecksums{Identity: identity, Files: files})
}
