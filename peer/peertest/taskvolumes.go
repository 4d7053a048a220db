package peertest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// A task volume holds a VOLUME directory of an image, see fake.Behaviour.Kept. It is stored with the named volumes, and the task's next
// container on the node inherits it.

// FilesOf returns the directory with the files that a container has outside its mounts. The directory may be missing.
func (e *VolumeEngine) FilesOf(id string) string { return filepath.Join(e.root, "containers", id) }

// taskVolumeName returns the name of the volume that a new container mounts at path. Inherited has the volumes of its predecessor.
func taskVolumeName(spec runtime.Spec, path string, inherited map[string]string) string {
	if name, ok := inherited[path]; ok {
		return name
	}

	l := spec.Labels
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %d %d %q", l.Cluster, l.Node, l.Incarnation, spec.Since, path))
	return fmt.Sprintf("orch-%s-%d-%x", l.Job, l.Slot, sum[:8])
}

// mountTaskVolumes returns a mount for each path in c.Kept, and creates the volumes that are missing.
func (e *VolumeEngine) mountTaskVolumes(spec runtime.Spec, c runtime.Container) (mounts []Mount, _ error) {
	if len(c.Kept) == 0 {
		return nil, nil
	}
	previous := e.predecessor(spec)

	e.mu.Lock()
	defer e.mu.Unlock()
	if e.kept[c.ID] == nil { // a container that starts again keeps its volumes
		e.kept[c.ID] = map[string]string{}
		for _, path := range c.Kept {
			e.kept[c.ID][path] = taskVolumeName(spec, path, e.kept[previous])
		}
	}

	l := spec.Labels
	for _, path := range slices.Sorted(maps.Keys(e.kept[c.ID])) {
		name := e.kept[c.ID][path]
		dir, err := e.ensureTaskVolume(runtime.TaskVolume{
			Name: name, Job: l.Job, Incarnation: l.Incarnation, Slot: l.Slot, Since: spec.Since, Path: path, Made: time.Now(),
		})
		if err != nil {
			return nil, err
		}
		mounts = append(mounts, Mount{Volume: api.Volume{Type: "volume", Source: name, Target: path}, Dir: dir, OfTask: true})
	}
	return mounts, nil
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

// predecessor returns the ID of the task's previous container on this node, or "". Containers from before spec.Since do not count.
func (e *VolumeEngine) predecessor(spec runtime.Spec) string {
	all, _ := e.Driver.List(context.Background()) // it fails only with its context
	own := spec.Labels

	var last runtime.Container
	for _, c := range all {
		l := c.Labels
		sameTask := l.Job == own.Job && l.Incarnation == own.Incarnation && l.Slot == own.Slot
		earlier := l.Epoch >= spec.Since && l.Epoch < own.Epoch
		if sameTask && earlier && l.Epoch >= last.Labels.Epoch {
			last = c
		}
	}
	return last.ID
}

// TaskVolumes lists the task volumes, sorted by name.
func (e *VolumeEngine) TaskVolumes(ctx context.Context) (out []runtime.TaskVolume, _ error) {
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
	if err := e.answers(ctx); err != nil {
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
