package volumes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// loadMounts reads the saved mount points of the disks that hold task data, and passes them to the core. An unreadable file is only logged.
func (m *Manager) loadMounts() {
	path := m.cfg.Dir.File(identity.Mounts)
	mounts, err := readMounts(path)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil {
		m.log.WithError(err).WithField("file", path).Warn(
			"failed to read which disks hold task data; tasks will not wait for their disks to be mounted")
	}

	m.state.Update(func(c *core.Core) { c.Mounts.SetMounted(mounts) })
	m.mounted.Store(&mounts)
	m.findMissingDisks()
}

// readMounts decodes the file of saved mount points. After an error, it returns the part that it could decode.
func readMounts(path string) (map[string]core.Mounted, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	var mounts map[string]core.Mounted
	err = json.Unmarshal(data, &mounts)
	return mounts, err
}

// writeMounts replaces the file of saved mount points.
func writeMounts(path string, mounts map[string]core.Mounted) error {
	data, err := json.Marshal(mounts)
	if err != nil {
		return err
	}
	return atomicfile.Save(path, data)
}

// findMounts looks up the mount point of the file system that holds each directory, and stores the results in the effect.
func (m *Manager) findMounts(ctx context.Context, e *effect.FindMounts) error {
	e.At = map[string]string{}
	e.States = map[string]runtime.DirState{}
	if d, ok := m.state.Drivers[e.Driver].(runtime.MountDriver); ok {
		for _, dir := range e.Dirs {
			// A symbolic link that the node has not seen before may lead to a missing disk.
			if point := d.MountPoint(ctx, dir); point != "" {
				e.At[dir] = cmp.Or(m.state.MissingDisk(dir), point)
				if point != policy.RootDisk {
					e.States[dir] = d.InspectDir(ctx, dir)
				}
			}
		}
	}
	m.findMissingDisks()
	return ctx.Err()
}

// findMissingDisks checks all disks that the node remembers. Until the next call, only the missing ones are polled.
func (m *Manager) findMissingDisks() {
	expected := m.mounted.Load()
	if d := m.state.DriverWith[runtime.MountDriver](); d != nil && expected != nil {
		missing := (*expected)[core.NodeEntry].Disks.Missing(state.DiskPresence(d))
		m.missing.Store(&missing)
	}
}

// A diskGuard keeps transfers from creating a volume's directory on a disk that is not mounted.
type diskGuard struct {
	runtime.FilesDriver
	state *state.State
}

// MakeVolume implements [runtime.VolumeDriver].
func (g diskGuard) MakeVolume(ctx context.Context, volume api.Volume, incarnation int64) (runtime.Volume, error) {
	if err := g.state.CheckDisk(volume.Directory()); err != nil {
		return runtime.Volume{}, err
	}
	return g.FilesDriver.MakeVolume(ctx, volume, incarnation)
}

// VolumeFiles implements [runtime.FilesDriver]. A directory below the bare mount point is not the volume's.
func (g diskGuard) VolumeFiles(ctx context.Context, name string) (runtime.VolumeFiles, error) {
	files, err := g.FilesDriver.VolumeFiles(ctx, name)
	if err == nil && g.state.MissingDisk(files.BoundDir()) != "" {
		return files, runtime.ErrNoDirectory
	}
	return files, err
}

// saveMounts saves the mount points of the disks that hold task data, so that tasks wait for these disks after a restart. It also updates
// the cached mount points that Unmounted reads.
func (m *Manager) saveMounts() error {
	m.mountsMu.Lock()
	defer m.mountsMu.Unlock()

	var mounts map[string]core.Mounted
	m.state.Read(func(c *core.Core) {
		mounts = c.Mounts.Mounted()
		m.mounted.Store(&mounts)
	})

	err := writeMounts(m.cfg.Dir.File(identity.Mounts), mounts)
	if err != nil {
		m.log.WithError(err).Warn("failed to store which disks hold task data; this information will be lost when the agent restarts")
	}
	return err
}

// Unmounted returns the mount points of task data at which nothing is mounted, for [core.Mounts.SetUnmounted]. Call it outside the
// core's lock. It does no I/O if all data is on the root file system.
func (m *Manager) Unmounted() []string {
	expected := m.mounted.Load()
	d := m.state.DriverWith[runtime.MountDriver]()
	if expected == nil || d == nil {
		return nil
	}

	points := core.Unmounted(*expected, state.DiskPresence(d))
	if missing := m.missing.Load(); missing != nil {
		points = append(points, slices.DeleteFunc(slices.Clone(*missing), state.DiskPresence(d))...)
	}
	return points
}

// MountsBelow returns where file systems are mounted below the directories, for [core.Mounts.SetNested].
func (m *Manager) MountsBelow(dirs []string) (points []string) {
	for _, dir := range dirs {
		if d := m.state.DriverWith[runtime.MountDriver](); d != nil {
			points = append(points, d.MountsBelow(dir)...)
		}
	}
	return points
}
