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
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { _, ok := d.volumes[name]; return ok }), ctx.Err()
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

// keptPaths returns those VOLUME directories of an image that the task's next container inherits, sorted.
func keptPaths(spec runtime.Spec, declared []string) (paths []string) {
	if !spec.Keep {
		return nil
	}

	for _, path := range declared {
		mounted := slices.ContainsFunc(spec.Access.Volumes, func(v api.Volume) bool { return v.Target == path })
		scratch := slices.ContainsFunc(spec.Scratch, func(dir string) bool { return strings.HasPrefix(path+"/", dir+"/") })
		if !mounted && !scratch {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths
}

// TaskVolumes returns a volume for each directory in [Behaviour.Kept] of each container.
func (d *Driver) TaskVolumes(ctx context.Context) (out []runtime.TaskVolume, _ error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(d.containers)) {
		c := d.containers[id]
		for i, path := range c.Kept {
			l := c.Labels
			out = append(out, runtime.TaskVolume{
				Name: fmt.Sprintf("%s-%d-%d-%d", l.Job, l.Slot, l.Epoch, i), Job: l.Job, Incarnation: l.Incarnation, Slot: l.Slot,
				Since: l.Epoch, Path: path, Made: c.StartedAt, Running: c.State == runtime.Running,
			})
		}
	}
	return out, ctx.Err()
}

// RemoveTaskVolume does nothing, since such a volume goes with its container.
func (d *Driver) RemoveTaskVolume(ctx context.Context, _ string) error { return ctx.Err() }
