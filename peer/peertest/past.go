package peertest

// This file gives an engine a past: volumes and containers that orch did not create.

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// WriteVolume writes files into a volume, as a container outside orch would. The keys are relative
// paths. A missing volume is created without orch's label.
func (e *VolumeEngine) WriteVolume(name string, files map[string]string) error {
	e.mu.Lock()
	if _, exists := e.volumes[name]; !exists {
		e.volumes[name] = runtime.Volume{}
	}
	e.mu.Unlock()

	dir := e.DirOf(name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}

	for path, content := range files {
		path = filepath.Join(dir, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			return err
		}
		if err := os.Chtimes(path, time.Time{}, time.Now()); err != nil {
			return err
		}
	}
	return nil
}

// A ForeignContainer is a running container that orch did not start. It keeps running after a crash
// of its node, as with the restart policy "always".
type ForeignContainer struct {
	Name   string
	Image  string
	Labels map[string]string
	Mounts []api.Volume
}

// Labels that Docker Compose gives its containers.
const (
	ComposeProjectLabel = "com.docker.compose.project"
	ComposeServiceLabel = "com.docker.compose.service"
	ComposeDirLabel     = "com.docker.compose.project.working_dir"
)

// RunForeign starts a container, and creates its missing volumes without orch's label.
func (e *VolumeEngine) RunForeign(c ForeignContainer) error {
	for _, v := range c.Mounts {
		if !v.Named() {
			continue
		}
		if err := e.WriteVolume(v.Source, nil); err != nil {
			return err
		}
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	e.foreign[c.Name] = c
	return nil
}

// RemoveForeign removes a container that RunForeign has started, and keeps its volumes.
func (e *VolumeEngine) RemoveForeign(name string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.foreign, name)
}

// Foreign lists the containers that orch did not start, sorted by name.
func (e *VolumeEngine) Foreign() (all []ForeignContainer) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(e.foreign)) {
		all = append(all, e.foreign[name])
	}
	return all
}

// foreignWith returns the names of the foreign containers that have a matching mount.
func (e *VolumeEngine) foreignWith(matches func(api.Volume) bool) (names []string) {
	for _, c := range e.Foreign() {
		if slices.ContainsFunc(c.Mounts, matches) {
			names = append(names, c.Name)
		}
	}
	return names
}

// ComposeContainers adds the foreign containers with the labels of Docker Compose to those that the
// fake driver lists.
func (e *VolumeEngine) ComposeContainers(ctx context.Context) ([]api.ComposeContainer, error) {
	if err := e.faults.disturb(ctx, "ComposeContainers"); err != nil {
		return nil, err
	}

	all := slices.Clone(e.Compose)
	for _, c := range e.Foreign() {
		if project := c.Labels[ComposeProjectLabel]; project != "" {
			all = append(all, api.ComposeContainer{
				Name: c.Name, Project: project, Service: c.Labels[ComposeServiceLabel], Dir: c.Labels[ComposeDirLabel],
				Image: c.Image, Running: true, Volumes: c.Mounts,
			})
		}
	}
	return all, ctx.Err()
}
