package peertest

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// A task volume is an anonymous volume that no job names, such as one for fake.Behaviour.AnonymousPaths. It is stored with the named
// volumes.

// FilesOf returns the directory with the files that a container has outside its mounts. The directory may be missing.
func (e *VolumeEngine) FilesOf(id string) string { return filepath.Join(e.root, "containers", id) }

// mountTaskVolumes returns a mount for each anonymous volume of c that spec does not mount by name, and creates those that are missing.
func (e *VolumeEngine) mountTaskVolumes(spec runtime.Spec, c runtime.Container) (mounts []Mount, _ error) {
	e.mu.Lock()
	defer e.mu.Unlock()

	l := spec.Labels
	for _, m := range c.Anonymous {
		if slices.ContainsFunc(spec.Access.Volumes, func(v api.Volume) bool { return v.Target == m.Path }) {
			continue
		}

		dir, err := e.ensureTaskVolume(runtime.TaskVolume{
			Name: m.Volume, Job: l.Job, Incarnation: l.Incarnation, Slot: l.Slot, Since: spec.Since, Path: m.Path, Made: time.Now(),
		})
		if err != nil {
			return nil, err
		}
		volume := api.Volume{Type: "volume", Source: m.Volume, Target: m.Path, ReadOnly: m.ReadOnly}
		mounts = append(mounts, Mount{Volume: volume, Dir: dir, OfTask: true})
	}
	return mounts, nil
}

// MakeTaskVolume creates v unless the engine has a volume of that name.
func (e *VolumeEngine) MakeTaskVolume(ctx context.Context, v runtime.TaskVolume) error {
	if err := e.answers(ctx, "MakeTaskVolume"); err != nil {
		return err
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	v.Made = time.Now()
	_, err := e.ensureTaskVolume(v)
	return err
}

// ensureTaskVolume creates v unless the engine has a volume of that name, and returns its directory. The caller holds e.mu.
func (e *VolumeEngine) ensureTaskVolume(v runtime.TaskVolume) (dir string, _ error) {
	if _, exists := e.volumes[v.Name]; !exists {
		e.volumes[v.Name] = runtime.Volume{}
		e.taskVolumes[v.Name] = v
	}

	dir = e.dataOf(v.Name, e.volumes[v.Name])
	return dir, os.MkdirAll(dir, 0o755)
}

// TaskVolumes lists the task volumes, sorted by name.
func (e *VolumeEngine) TaskVolumes(ctx context.Context) (out []runtime.TaskVolume, _ error) {
	if err := e.faults.disturb(ctx, "TaskVolumes"); err != nil {
		return nil, err
	}

	e.mu.Lock()
	for _, name := range slices.Sorted(maps.Keys(e.taskVolumes)) {
		if _, exists := e.volumes[name]; exists {
			out = append(out, e.taskVolumes[name])
		}
	}
	e.mu.Unlock()

	for i, v := range out {
		out[i].Running = slices.ContainsFunc(e.Users(v.Name, false), func(c runtime.Container) bool { return c.State == runtime.Running })
	}
	return out, ctx.Err()
}

// RemoveTaskVolume deletes a task volume, with the exited containers that mount it.
func (e *VolumeEngine) RemoveTaskVolume(ctx context.Context, name string) error {
	if err := e.answers(ctx, "RemoveTaskVolume"); err != nil {
		return err
	}

	e.mu.Lock()
	_, exists := e.volumes[name]
	_, ofTask := e.taskVolumes[name]
	e.mu.Unlock()
	if exists && !ofTask {
		return fmt.Errorf("volume %s does not belong to a task", name)
	}
	return e.Prune(name)
}
