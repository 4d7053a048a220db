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

// find returns the data that an earlier cluster left on this node in the named volume. It ignores volumes that orch did not create, and
// fails while the former cluster is running here. It scans at most limit files for the time of the last change.
func (m *Manager) find(ctx context.Context, name string, limit int) (none foundVolume, err error) {
	d := state.DriverWith[runtime.FilesDriver](m.state)
	if d == nil {
		return none, nil
	}

	files, err := d.VolumeFiles(ctx, name)
	if errors.Is(err, runtime.ErrNoVolume) || errors.As(err, new(runtime.HiddenError)) {
		return none, nil
	}
	if err != nil || files.Made == 0 || files.Shared {
		return none, err
	}

	// While the former cluster runs, its volumes are not leftovers.
	if err := m.checkFormer(ctx); err != nil {
		return none, err
	}
	contents, err := m.contentsOf(ctx, d, api.NamedVolume(name, ""))
	if err != nil || contents == volumes.NoData {
		return none, err
	}

	f := foundVolume{Incarnation: files.Made, Replica: contents == volumes.OnlyReplica}
	if len(files.Writers) > 0 {
		f.Writer = files.Writers[0]
	}
	if !f.Replica {
		f.Changed = lastChange(files.Dir, limit)
		return f, nil
	}

	f.Changed, err = m.replicator.SnapshotTime(ctx, []string{name})
	if err != nil {
		return none, err
	}
	return f, nil
}

// Limits on the number of files that are scanned in a found volume. A bid must be fast.
const (
	bidScanLimit   = 20_000
	alertScanLimit = 1_000_000
)

// lastChange returns when a file below dir was last written, or the zero time if there are more than limit, or one is unreadable.
func lastChange(dir string, limit int) (last time.Time) {
	scanned := 0
	err := filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		scanned++
		if err != nil || scanned > limit {
			return cmp.Or(err, errors.ErrUnsupported)
		}
		info, err := e.Info()
		if err == nil && !e.IsDir() && info.ModTime().After(last) {
			last = info.ModTime()
		}
		return err
	})
	if err != nil {
		return time.Time{}
	}
	return last
}

// hasNoFile reports whether the named volume is known to have nothing but directories.
func (m *Manager) hasNoFile(ctx context.Context, name string) bool {
	d := state.DriverWith[runtime.FilesDriver](m.state)
	if d == nil {
		return false
	}
	files, err := d.VolumeFiles(ctx, name)
	if err != nil || files.Shared {
		return false
	}

	err = filepath.WalkDir(files.Dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			return fs.ErrExist
		}
		return err
	})
	return err == nil
}
