package volumes

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/runtime"
)

// This file looks at what this node's engine has under the name of a volume. Searches, alerts and
// bids all use it.

// findVolume describes the named volume on this node, whoever created it. It returns nil if the
// volume is absent, and an error if that is unknown. At most scanLimit files are scanned for the
// time of the last change.
func (m *Manager) findVolume(ctx context.Context, name string, scanLimit int) (*policy.Find, error) {
	existing, err := m.lookUpVolume(ctx, name)
	if errors.Is(err, runtime.ErrNoVolume) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	access := api.Access{Volumes: []api.Volume{{Type: "volume", Driver: existing.Driver, Options: existing.Options}}}
	find := &policy.Find{
		Volume:      name,
		Incarnation: existing.Made,
		Foreign:     existing.Made == 0 && !existing.OfTask,
		Restricted:  existing.Made == 0 || slices.Contains(access.Needs(), api.AllowHostMounts),
		Anonymous:   existing.OfTask,
		Network:     existing.Shared,
	}
	if find.Network {
		return find, nil
	}

	// After a restore from a backup, the backed-up cluster may still run here. Its volumes are not leftovers then.
	if err := m.checkFormerCluster(ctx); err != nil {
		return nil, err
	}

	// A volume whose contents are unknown counts as having data.
	if err := m.describeContents(ctx, find, scanLimit); err != nil && !isHidden(err) {
		find.Fault = err.Error()
	}
	return find, nil
}

// lookUpVolume asks the engine for a volume. It fails with [runtime.ErrNoVolume] if there is none.
func (m *Manager) lookUpVolume(ctx context.Context, name string) (runtime.ExistingVolume, error) {
	finder := m.state.DriverWith[runtime.VolumeFinder]()
	if finder == nil {
		return runtime.ExistingVolume{}, runtime.ErrNoVolume
	}
	return finder.FindVolume(ctx, name)
}

// describeContents fills in whether a found volume has files or a copy, and how old they are.
func (m *Manager) describeContents(ctx context.Context, find *policy.Find, scanLimit int) error {
	driver := m.state.DriverWith[runtime.FilesDriver]()
	if driver == nil {
		return nil
	}
	files, err := driver.VolumeFiles(ctx, find.Volume)
	if errors.Is(err, runtime.ErrNoVolume) {
		find.Empty = true // the volume's directory is gone
		return nil
	}
	if err != nil {
		return err
	}

	// The writers of other volumes are checked when a task starts.
	if find.Incarnation != 0 && len(files.Writers) > 0 {
		find.Writer = files.Writers[0]
	}
	if !isEmptyDir(files.Dir) {
		find.Changed = lastChange(files.Dir, scanLimit)
		return nil
	}

	// The volume is empty, but a complete copy may be stored beside it.
	if m.canCopy {
		find.Changed, err = m.replicator.SnapshotTime(ctx, []string{find.Volume})
		if err != nil {
			return err
		}
	}
	find.Copy = !find.Changed.IsZero()
	find.Empty = !find.Copy
	return nil
}

// isEmptyDir reports whether the directory is known to have no entries.
func isEmptyDir(path string) bool {
	dir, err := os.Open(path)
	if err != nil {
		return false
	}
	defer dir.Close()

	_, err = dir.Readdirnames(1)
	return errors.Is(err, io.EOF)
}

// isHidden reports whether err says that the agent cannot see the files of a volume.
func isHidden(err error) bool { return errors.As(err, new(runtime.HiddenError)) }

// Limits on the number of files that are scanned in a found volume. A search must be fast.
const (
	searchScanLimit = 20_000
	alertScanLimit  = 1_000_000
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
	driver := m.state.DriverWith[runtime.FilesDriver]()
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
