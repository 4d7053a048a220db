package volumes

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// findEarlierData describes the data that an earlier cluster left on this node in the named volume. It returns the zero
// value if there is no such data. At most scanLimit files are scanned for the time of the last change.
func (m *Manager) findEarlierData(ctx context.Context, name string, scanLimit int) (foundVolume, error) {
	driver := state.DriverWith[runtime.FilesDriver](m.state)
	if driver == nil {
		return foundVolume{}, nil
	}

	files, err := driver.VolumeFiles(ctx, name)
	if errors.Is(err, runtime.ErrNoVolume) || isHidden(err) {
		return foundVolume{}, nil
	}
	if err != nil {
		return foundVolume{}, err
	}

	createdByOrch := files.Made != 0
	if !createdByOrch || files.Shared {
		return foundVolume{}, nil
	}

	// After a restore from a backup, the backed-up cluster may still run here. Its volumes are not leftovers then.
	if err := m.checkFormerCluster(ctx); err != nil {
		return foundVolume{}, err
	}

	contents, err := m.contentsOf(ctx, driver, api.NamedVolume(name, ""))
	if err != nil {
		return foundVolume{}, err
	}
	if contents == volumes.NoData {
		return foundVolume{}, nil
	}
	return m.describeEarlierData(ctx, name, files, contents, scanLimit)
}

// describeEarlierData describes the data that an earlier cluster left in a volume. The time of the last change comes from
// the files, or from the snapshot time if only a copy is left.
func (m *Manager) describeEarlierData(
	ctx context.Context, name string, files runtime.VolumeFiles, contents volumes.Contents, scanLimit int,
) (foundVolume, error) {
	found := foundVolume{Incarnation: files.Made}
	if len(files.Writers) > 0 {
		found.Writer = files.Writers[0]
	}

	if contents != volumes.OnlyReplica {
		found.Changed = lastChange(files.Dir, scanLimit)
		return found, nil
	}

	snapshotTime, err := m.replicator.SnapshotTime(ctx, []string{name})
	if err != nil {
		return foundVolume{}, err
	}
	found.Replica = true
	found.Changed = snapshotTime
	return found, nil
}

// isHidden reports whether err says that the agent cannot see the files of a volume.
func isHidden(err error) bool { return errors.As(err, new(runtime.HiddenError)) }

// Limits on the number of files that are scanned in a found volume. A bid must be fast.
const (
	bidScanLimit   = 20_000
	alertScanLimit = 1_000_000
)

// lastChange returns the latest modification time of any file under the directory. It returns the zero time if the number of entries
// exceeds the limit, or if an entry is unreadable.
func lastChange(dir string, limit int) time.Time {
	var latest time.Time
	scanned := 0
	err := filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		scanned++
		if scanned > limit {
			return errors.ErrUnsupported // any error aborts the walk
		}

		info, err := entry.Info()
		if err != nil {
			return err
		}
		if !entry.IsDir() && info.ModTime().After(latest) {
			latest = info.ModTime()
		}
		return nil
	})
	if err != nil {
		return time.Time{}
	}
	return latest
}

// hasNoFile reports whether the named volume contains nothing but directories. It returns false if the volume cannot be inspected.
func (m *Manager) hasNoFile(ctx context.Context, name string) bool {
	driver := state.DriverWith[runtime.FilesDriver](m.state)
	if driver == nil {
		return false
	}
	files, err := driver.VolumeFiles(ctx, name)
	if err != nil || files.Shared {
		return false
	}

	// The walk fails at the first file, so it succeeds only if there is none.
	err = filepath.WalkDir(files.Dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if !entry.IsDir() {
			return fs.ErrExist
		}
		return nil
	})
	return err == nil
}
