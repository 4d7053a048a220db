package fake

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

var _ runtime.VolumeDriver = (*Driver)(nil)

// EngineID returns known or, if that is "", an ID that is derived from the node's ID.
func (d *Driver) EngineID(ctx context.Context, known string) (string, error) {
	return cmp.Or(known, "engineOf"+string(d.node)), ctx.Err()
}

// MakeVolume makes a named volume, unless there is one.
func (d *Driver) MakeVolume(ctx context.Context, v api.Volume, made int64) (runtime.Volume, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, ok := d.volumes[v.Source]; !ok {
		d.volumes[v.Source] = runtime.Volume{Made: made, Shared: v.Anywhere(), Driver: v.Driver, Options: v.Options}
	}
	return d.volumes[v.Source], ctx.Err()
}

// LostVolumes returns those of the names that there is no volume of.
func (d *Driver) LostVolumes(ctx context.Context, names []string) ([]string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, ok := d.volumes[name]
		return ok || strings.HasPrefix(name, "orch-") // task volumes exist only as names, and never vanish
	}), ctx.Err()
}

// RemoveVolume deletes a volume, unless a container has it.
func (d *Driver) RemoveVolume(ctx context.Context, name string, made int64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.volumes[name].Made != made {
		return ctx.Err()
	}
	for _, c := range d.containers {
		if slices.Contains(c.volumes, name) {
			return fmt.Errorf("container %s has volume %s", c.ID, name)
		}
	}
	delete(d.volumes, name)
	return ctx.Err()
}

var _ runtime.MountDriver = (*Driver)(nil)

// Mount mounts a disk at a directory of the machine, or takes it away.
func (d *Driver) Mount(dir string, there bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mounts[dir] = there
}

// MountPoint returns the longest mounted directory above dir, or "/".
func (d *Driver) MountPoint(_ context.Context, dir string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	at := "/"
	for _, point := range slices.Sorted(maps.Keys(d.mounts)) {
		if d.mounts[point] && strings.HasPrefix(dir+"/", point+"/") {
			at = point
		}
	}
	return at
}

// IsMounted reports whether a disk is mounted at a directory.
func (d *Driver) IsMounted(dir string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return dir == "/" || d.mounts[dir]
}

// MountsBelow returns the directories below dir at which disks are mounted.
func (d *Driver) MountsBelow(dir string) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	isElsewhere := func(point string) bool { return !d.mounts[point] || !strings.HasPrefix(point, dir+"/") }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.mounts)), isElsewhere)
}

// SetDir sets what InspectDir returns for a directory.
func (d *Driver) SetDir(dir string, state runtime.DirState) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dirs[dir] = state
}

// InspectDir returns what SetDir has set.
func (d *Driver) InspectDir(_ context.Context, dir string) runtime.DirState {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.dirs[dir]
}
