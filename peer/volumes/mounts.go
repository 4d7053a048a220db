package volumes

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// loadMounts loads the stored mount points of task data into the core.
func (m *Manager) loadMounts() {
	path := m.cfg.Dir.File(identity.Mounts)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}

	var all map[string]core.Mounted
	if err == nil {
		err = json.Unmarshal(b, &all)
	}
	if err != nil {
		m.log.WithError(err).WithField("file", path).Warn(
			"failed to read which disks hold task data; tasks will not wait for their disks to be mounted")
	}

	m.state.Update(func(c *core.Core) { c.Mounts.SetMounted(all) })
	m.mounted.Store(&all)
}

// findMounts asks a driver on which file systems directories are.
func (m *Manager) findMounts(ctx context.Context, e *effect.FindMounts) error {
	e.At = map[string]string{}
	if d, ok := m.state.Drivers[e.Driver].(runtime.MountDriver); ok {
		for _, dir := range e.Dirs {
			e.At[dir] = d.MountPoint(ctx, dir)
		}
	}
	return ctx.Err()
}

// saveMounts stores the mount points of task data on disk.
func (m *Manager) saveMounts() error {
	m.mountsMu.Lock()
	defer m.mountsMu.Unlock()

	var all map[string]core.Mounted
	m.state.Read(func(c *core.Core) {
		all = c.Mounts.Mounted()
		m.mounted.Store(&all)
	})

	b, err := json.Marshal(all)
	if err == nil {
		err = atomicfile.Save(m.cfg.Dir.File(identity.Mounts), b)
	}
	if err != nil {
		m.log.WithError(err).Warn("failed to store which disks hold task data; this information will be lost when the agent restarts")
	}
	return err
}

// Unmounted returns the mount points of task data at which nothing is mounted, for [core.Mounts.SetUnmounted]. Call it outside the
// core's lock. It does no I/O if all data is on the root file system.
func (m *Manager) Unmounted() []string {
	noted := m.mounted.Load()
	d := state.DriverWith[runtime.MountDriver](m.state)
	if noted == nil || d == nil {
		return nil
	}
	return core.Unmounted(*noted, d.IsMounted)
}
