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

// find returns what an earlier cluster has left on this node under the name of a volume that should have no data here. Volumes that
// orch has not made are not its business, and neither are those of a cluster that is rehearsed beside. It looks at no more than
// limit files to find out when the data last changed.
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
	if err := m.checkFormer(ctx); err != nil {
		return none, err
	}
	has, err := m.contentsOf(ctx, d, api.NamedVolume(name, ""))
	if err != nil || has == volumes.NoData {
		return none, err
	}
	f := foundVolume{Incarnation: files.Made, Replica: has == volumes.OnlyReplica}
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

// At how many files of a found volume a node looks. A bid cannot wait for long.
const (
	lookedForBid   = 20_000
	lookedForAlert = 1_000_000
)

// lastChange returns when a file below dir was last written, or the zero time if there are more than limit, or one is unreadable.
func lastChange(dir string, limit int) (last time.Time) {
	looked := 0
	err := filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		looked++
		if err != nil || looked > limit {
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
