package volumes

import (
	"cmp"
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

// findEarlierData describes the data that an earlier cluster left on this node in the named volume. It returns the zero value if there is
// no such data. It fails if this cluster was restored from a backup and the backed-up cluster still runs here. At most scanLimit files are
// scanned for the time of the last change.
func (m *Manager) findEarlierData(ctx context.Context, name string, scanLimit int) (none foundVolume, err error) {
	driver := state.DriverWith[runtime.FilesDriver](m.state)
	if driver == nil {
		return none, nil
	}

	files, err := driver.VolumeFiles(ctx, name)
	if errors.Is(err, runtime.ErrNoVolume) || errors.As(err, new(runtime.HiddenError)) {
		return none, nil
	}

	// Ignore shared storage, and volumes that orch did not create, which have no incarnation.
	if err != nil || files.Made == 0 || files.Shared {
		return none, err
	}

	// While the former cluster runs, its volumes are not leftovers.
	if err := m.checkFormerCluster(ctx); err != nil {
		return none, err
	}
	contents, err := m.contentsOf(ctx, driver, api.NamedVolume(name, ""))
	if err != nil || contents == volumes.NoData {
		return none, err
	}

	found := foundVolume{Incarnation: files.Made, Replica: contents == volumes.OnlyReplica}
	if len(files.Writers) > 0 {
		found.Writer = files.Writers[0]
	}

	// A plain volume is dated by its files, and a copy by its snapshot.
	if !found.Replica {
		found.Changed = lastChange(files.Dir, scanLimit)
		return found, nil
	}

	found.Changed, err = m.replicator.SnapshotTime(ctx, []string{name})
	if err != nil {
		return none, err
	}
	return found, nil
}

// Limits on the number of files that are scanned in a found volume. A bid must be fast.
const (
	bidScanLimit   = 20_000
	alertScanLimit = 1_000_000
)

// lastChange returns the latest modification time of any file under the directory. It returns the zero time if the number of entries
// exceeds the limit, or if an entry is unreadable.
func lastChange(dir string, limit int) (last time.Time) {
	scanned := 0
	err := filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		scanned++
		if err != nil || scanned > limit {
			// Any error will do to abort the walk.
			return cmp.Or(err, errors.ErrUnsupported)
		}
		info, err := entry.Info()
		if err == nil && !entry.IsDir() && info.ModTime().After(last) {
			last = info.ModTime()
		}
		return err
	})
	if err != nil {
		return time.Time{}
	}
	return last
}

// hasNoFile reports whether the named volume contains nothing but directories. It returns false if the volume cannot be inspected.
func (m *Manager) hasNoFile(ctx context.Context, name string) bool {
	d := state.DriverWith[runtime.FilesDriver](m.state)
	if d == nil {
		return false
	}
	files, err := d.VolumeFiles(ctx, name)
	if err != nil || files.Shared {
		return false
	}

	err = filepath.WalkDir(files.Dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			// Stop at the first file.
			return fs.ErrExist
		}
		return err
	})
	return err == nil
}
