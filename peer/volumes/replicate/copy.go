package replicate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// VolumeInfo is what the cluster's table says about a volume on this node.
type VolumeInfo struct {
	Node        string    // the name of this node
	Incarnation int64     // the incarnation in this node's volume record
	Tenure      string    // identifies the choice of the current primary; changes with each move and failover
	IsOriginal  bool      // the volume is recorded as a plain one, which tasks may use, and not as a copy
	TasksLeftAt time.Time // when tasks moved away from this node's volume; zero if it never was the primary
	// RestoredPrefix is "" unless the cluster was restored from a backup. Then it begins each Tenure, and so tells the copies of this cluster
	// from those that the former one has left.
	RestoredPrefix string
}

// volumeInfo returns what the cluster state says about a volume on this node.
func (rep *Replicator) volumeInfo(volume string) VolumeInfo {
	if rep.cfg.VolumeInfo == nil {
		return VolumeInfo{}
	}
	return rep.cfg.VolumeInfo(volume)
}

// withParent calls do with the open parent directory of a volume.
func (rep *Replicator) withParent(ctx context.Context, volume string, do func(*paths.Parent) error) error {
	parent, err := rep.openParent(ctx, volume)
	if err != nil {
		return err
	}
	defer parent.Close()
	return do(parent)
}

// openParent opens the parent directory of a volume. The caller must close it.
func (rep *Replicator) openParent(ctx context.Context, volume string) (*paths.Parent, error) {
	files, err := rep.cfg.Engine.VolumeFiles(ctx, volume)
	if err != nil {
		return nil, err
	}
	return paths.Open(files.Dir)
}

// withRoot opens the directory dir below root, and calls do with it.
func withRoot(root *os.Root, dir string, do func(*os.Root) error) error {
	below, err := root.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer below.Close()
	return do(below)
}

// copyStatus is the stage in the life cycle of the copy next to a volume.
type copyStatus int

const (
	absent     copyStatus = iota
	incomplete            // it has no snapshot yet
	complete
	consumed // it was promoted, or its files are gone
)

// statusOf returns the status of the copy next to a volume, and its snapshot time.
func statusOf(parent *paths.Parent) (copyStatus, time.Time, error) {
	root, err := parent.OpenRoot(parent.Sibling(copyDir))
	if errors.Is(err, fs.ErrNotExist) {
		return absent, time.Time{}, nil
	}
	if err != nil {
		return absent, time.Time{}, err
	}
	defer root.Close()

	// An unreadable index does not make the copy incomplete, since it would then be deleted as unfinished.
	snapshotTime, indexErr := snapshot.Time([]*os.Root{root})
	neverCompleted := indexErr == nil && snapshotTime.IsZero()
	if neverCompleted {
		return incomplete, snapshotTime, nil
	}
	if snapshot.IsDetachedOrLost(root) {
		return consumed, snapshotTime, nil
	}
	return complete, snapshotTime, nil
}

// hasCompleteCopy reports whether a volume is known to have a complete copy next to it.
func hasCompleteCopy(parent *paths.Parent) bool {
	status, _, _ := statusOf(parent)
	return status == complete
}

// prepareVolume creates or empties a volume, so that a copy can be stored next to it. It returns the parent directory,
// which the caller must close, and the number that the volume was labelled with at creation (its incarnation).
func (rep *Replicator) prepareVolume(
	ctx context.Context, spec api.Volume, primary peer.ID, primaryLineage ancestry.Lineage,
) (*paths.Parent, int64, error) {
	name := spec.Source
	if !api.ValidVolumeName(name) {
		return nil, 0, fmt.Errorf("invalid volume name %.80q", name)
	}
	incarnation, err := rep.checkCopyExpected(name, primary)
	if err != nil {
		return nil, 0, err
	}

	files, err := rep.ensureVolume(ctx, spec, incarnation)
	if err != nil {
		return nil, 0, err
	}
	if len(files.Writers) > 0 {
		return nil, 0, volumeInUseError(name, files)
	}

	parent, err := paths.Open(files.Dir)
	if err != nil {
		return nil, 0, err
	}
	if err := rep.emptyVolume(ctx, name, parent, primaryLineage); err != nil {
		_ = parent.Close()
		return nil, 0, err
	}
	return parent, files.Made, nil
}

// ensureVolume returns the location of a volume's files. It creates the volume if it is missing.
func (rep *Replicator) ensureVolume(ctx context.Context, spec api.Volume, incarnation int64) (runtime.VolumeFiles, error) {
	name := spec.Source
	info := rep.volumeInfo(name)
	files, err := rep.cfg.Engine.VolumeFiles(ctx, name)

	if errors.Is(err, runtime.ErrNoDirectory) {
		hadCopy := rep.markedIncarnation(name) == fmt.Sprint(info.Incarnation)
		if hadCopy {
			// A new directory would be on the wrong disk, and hidden once the right disk is mounted.
			return files, fmt.Errorf("%w: mount the disk; to discard the copy and its snapshots instead, run: orch volume rm %s --node %s",
				err, name, info.Node)
		}
	}

	if errors.Is(err, runtime.ErrNoVolume) {
		if _, err := rep.cfg.Engine.MakeVolume(ctx, spec, incarnation); err != nil {
			return files, err
		}
		return rep.cfg.Engine.VolumeFiles(ctx, name)
	}
	return files, err
}

// emptyVolume prepares a volume for keeping a copy next to it, which requires the volume to be empty. Data that orch or
// its tasks left there is converted into the copy or saved in a new volume. It fails if the volume has anyone else's
// data, or if tasks are about to start on it.
func (rep *Replicator) emptyVolume(ctx context.Context, name string, parent *paths.Parent, primaryLineage ancestry.Lineage) error {
	if err := rep.revertPromotion(ctx, name, parent); err != nil {
		return err
	}

	volumeCopy, err := loadCopyInfo(parent)
	if err != nil {
		return err
	}
	if err := parent.CheckReplaceable(); err != nil {
		return fmt.Errorf("%w: %w", volumeCopy.refusalError(), err)
	}

	cluster := rep.volumeInfo(name)
	if volumeCopy.awaitsRecord(cluster, rep.now()) {
		return errors.New("cannot update the target node's copy of the volume: the copy is becoming the primary")
	}

	content, err := parent.Content()
	if err != nil {
		return err
	}
	if content == paths.Empty {
		// Only the remains of a promotion or a demotion have to be cleaned up.
		if volumeCopy.status == consumed { // the copy has no files left
			return rep.removeCopy(ctx, name, parent)
		}
		return rep.finishConversion(ctx, name, parent, volumeCopy.state)
	}

	snapshotTime, convertible := rep.conversionTime(name, volumeCopy, content, cluster.TasksLeftAt)
	if !convertible {
		return foreignDataError(volumeCopy.refusalError(), parent)
	}
	return rep.convertOrSetAside(ctx, name, parent, conversion{
		takenAt:    snapshotTime,
		sentInMove: ancestry.SupersededBy(parent, primaryLineage),
	})
}

// conversionTime decides whether the data found in a volume may be converted into a copy, and returns the snapshot time
// to give it. It returns false if the data may not be this cluster's. tasksLeftAt is zero if no task has moved away from
// this volume.
func (rep *Replicator) conversionTime(
	name string, volumeCopy copyInfo, content paths.Content, tasksLeftAt time.Time,
) (time.Time, bool) {
	if content == paths.Transferred && volumeCopy.isPromotedButUnused(tasksLeftAt) {
		return volumeCopy.snapshotTime, true // the data is still the promoted snapshot
	}

	neverPrimary := tasksLeftAt.IsZero()
	if content == paths.Foreign && !volumeCopy.state.Adopting {
		if neverPrimary {
			return time.Time{}, false // no task can have written the data
		}
		if volumeCopy.status == complete {
			return time.Time{}, false // the data appeared after the copy was made
		}
	}
	if neverPrimary && rep.volumeInfo(name).RestoredPrefix != "" {
		return time.Time{}, false // the data may date from before the cluster was restored
	}
	return tasksLeftAt, true
}

// copyInfo is what the disk records about the copy next to a volume.
type copyInfo struct {
	state        copyState
	status       copyStatus
	snapshotTime time.Time
}

func loadCopyInfo(parent *paths.Parent) (copyInfo, error) {
	state, err := loadCopyState(parent)
	if err != nil {
		return copyInfo{}, err
	}
	status, snapshotTime, err := statusOf(parent)
	if err != nil {
		return copyInfo{}, err
	}
	return copyInfo{state: state, status: status, snapshotTime: snapshotTime}, nil
}

// isPromotedButUnused reports whether the copy was promoted, but no task has started with it.
func (r copyInfo) isPromotedButUnused(tasksLeftAt time.Time) bool {
	return r.status == consumed && tasksLeftAt.Before(r.state.TakenAt)
}

// refusalError returns the error to wrap when the volume cannot be emptied.
func (r copyInfo) refusalError() error {
	if r.status == complete && !r.state.Adopting {
		return errCopyUnusable
	}
	return errForeign
}

func volumeInUseError(name string, files runtime.VolumeFiles) error {
	return fmt.Errorf("container %s is using volume %s", strings.Join(files.Writers, ", "), name)
}

func foreignDataError(refusal error, p *paths.Parent) error {
	return fmt.Errorf("%w: %s contains other data, which may exist nowhere else (see: orch status)", refusal, filepath.Join(p.Name(), p.Data))
}

// The errors of a node whose volume cannot have a copy next to it, because of foreign data or a mount. With errCopyUnusable the
// node has a complete copy already, which the cluster must go on listing.
var (
	errForeign      = errors.New("refusing to overwrite the node's volume")
	errCopyUnusable = errors.New("the node's copy cannot be used")
)

// IsEmpty reports whether a volume is known to have no data.
func (rep *Replicator) IsEmpty(ctx context.Context, volume string) (empty bool, err error) {
	parent, err := rep.openParent(ctx, volume)
	if err != nil {
		return false, err
	}
	defer parent.Close()

	content, err := parent.Content()
	if err != nil {
		return false, err
	}
	return content == paths.Empty, nil
}

// Inspect returns the volumes that the engine has lost, and up to maxMounts mount points inside each other volume.
func (rep *Replicator) Inspect(ctx context.Context, volumes []string) (lost []string, mounts map[string][]string, err error) {
	mounts = map[string][]string{}
	for _, name := range volumes {
		files, err := rep.cfg.Engine.VolumeFiles(ctx, name)
		if errors.Is(err, runtime.ErrNoVolume) {
			lost = append(lost, name)
			continue
		}
		if err != nil {
			return nil, nil, err
		}

		points, err := mountinfo.PointsBelow(files.Dir)
		if err != nil {
			return nil, nil, err
		}
		if len(points) > maxMounts {
			points = points[:maxMounts]
		}
		for _, point := range points {
			mounts[name] = append(mounts[name], filepath.Join(files.Dir, point))
		}
	}
	return lost, mounts, nil
}

// maxMounts limits the mount points that Inspect reports for one volume, since they are stored in the cluster's table.
const maxMounts = 8
