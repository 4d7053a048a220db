package loop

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
	"github.com/exitae337/orchestergo/runtime/atomicfile"
)

// loadMounts reads what this node remembers of file systems.
func (p *Loop) loadMounts() {
	path := p.Config.Dir.File(identity.Mounts)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var all map[string]core.Mounted
	if err == nil {
		err = json.Unmarshal(b, &all)
	}
	if err != nil {
		p.Log.WithError(err).WithField("file", path).Warn("it is not known on which disks the data of tasks were: none is waited for")
	}
	p.Core.SetMounted(all)
	p.mounted.Store(&all)
}

// findMounts asks a driver on which file systems directories are.
func (p *Loop) findMounts(ctx context.Context, e *effect.FindMounts) error {
	e.At = map[string]string{}
	if d, ok := p.Drivers[e.Driver].(runtime.MountDriver); ok {
		for _, dir := range e.Dirs {
			e.At[dir] = d.MountPoint(ctx, dir)
		}
	}
	return ctx.Err()
}

// saveMounts writes what the core remembers of file systems to disk.
func (p *Loop) saveMounts() error {
	p.mountsNote.Lock()
	defer p.mountsNote.Unlock()
	p.Lock()
	all := p.Core.Mounted()
	p.mounted.Store(&all)
	p.Unlock()
	b, err := json.Marshal(all)
	if err == nil {
		err = atomicfile.Save(p.Config.Dir.File(identity.Mounts), b)
	}
	if err != nil {
		p.Log.WithError(err).Warn("after a restart it will not be known on which disks the data of tasks are")
	}
	return err
}

// unmounted asks the kernel at which mount points of tasks' data nothing is mounted, for [core.Core.SetUnmounted]. It needs no lock,
// and reads nothing while all data are on the root file system.
func (p *Loop) unmounted() []string {
	noted, d := p.mounted.Load(), state.DriverWith[runtime.MountDriver](p.State)
	if noted == nil || d == nil {
		return nil
	}
	return core.Unmounted(*noted, d.IsMounted)
}
