package datatest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// engine is the container engine of a machine. Its containers run nothing, and its volumes are directories, which it treats as
// package runtime/docker does.
type engine struct {
	*fake.Driver
	root    string                    // the root directory of the machine
	started func(dir string, ro bool) // is called when a container with the volume of the model has started

	deaf   atomic.Bool  // the agent is being killed, so no call has an effect
	hangs  atomic.Bool  // calls about volumes wait, and then fail
	frozen atomic.Int32 // calls of Freeze that have not been resumed

	mu      sync.Mutex // guards the fields below
	volumes map[string]runtime.Volume
	mounts  map[string][]api.Volume // by container
	leases  map[string]*time.Timer  // by container
}

var (
	_ runtime.FilesDriver = (*engine)(nil)
	_ runtime.MountDriver = (*engine)(nil)
	_ runtime.Freezer     = (*engine)(nil)
	_ runtime.Leaser      = (*engine)(nil)
)

var errDeaf = errors.New("the engine does not answer")

func newEngine(root string, node api.NodeID, cluster string) *engine {
	return &engine{
		Driver: fake.New(node, cluster), root: root,
		volumes: map[string]runtime.Volume{}, mounts: map[string][]api.Volume{}, leases: map[string]*time.Timer{},
	}
}

func (e *engine) Name() string { return "docker" }

// own returns the directory that the engine has for a volume.
func (e *engine) own(name string) string { return filepath.Join(e.root, "volumes", name) }

// dirOf returns the directory with the data of a volume, or "" if there is no such volume. The directory may be missing.
func (e *engine) dirOf(name string) string {
	v, ok := e.volume(name)
	if !ok {
		return ""
	}
	return e.dataOf(name, v)
}

func (e *engine) dataOf(name string, v runtime.Volume) string {
	if dir := (runtime.VolumeFiles{Volume: v}).BoundDir(); dir != "" {
		return filepath.Join(e.root, dir) // all machines have the same paths, each below its own root
	}
	return filepath.Join(e.own(name), "_data")
}

func (e *engine) volume(name string) (runtime.Volume, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	v, ok := e.volumes[name]
	return v, ok
}

func (e *engine) VolumeFiles(ctx context.Context, name string) (runtime.VolumeFiles, error) {
	if err := e.answers(ctx); err != nil {
		return runtime.VolumeFiles{}, err
	}
	v, ok := e.volume(name)
	dir := e.dataOf(name, v)
	if !ok {
		return runtime.VolumeFiles{}, runtime.ErrNoVolume
	}
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return runtime.VolumeFiles{}, runtime.ErrNoDirectory
	}
	return runtime.VolumeFiles{Volume: v, Dir: dir, Writers: e.writers(name)}, nil
}

func (e *engine) MakeVolume(ctx context.Context, v api.Volume, made int64) (runtime.Volume, error) {
	if err := e.answers(ctx); err != nil {
		return runtime.Volume{}, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	has, ok := e.volumes[v.Source]
	if !ok {
		has = runtime.Volume{Made: made, Driver: v.Driver, Options: v.Options}
		e.volumes[v.Source] = has
	}
	return has, os.MkdirAll(e.dataOf(v.Source, has), 0o755)
}

func (e *engine) LostVolumes(ctx context.Context, names []string) (lost []string, err error) {
	for _, name := range names {
		if _, err := e.VolumeFiles(ctx, name); errors.Is(err, runtime.ErrNoVolume) {
			lost = append(lost, name)
		} else if err != nil {
			return nil, err
		}
	}
	return lost, nil
}

func (e *engine) RemoveVolume(ctx context.Context, name string, made int64) error {
	if err := e.answers(ctx); err != nil {
		return err
	}
	if v, ok := e.volume(name); !ok || v.Made != made || made == 0 {
		return nil
	}
	return e.prune(name)
}

// prune deletes a volume with the containers that have ended and still have it. A directory of the node keeps its data.
func (e *engine) prune(name string) error {
	users := e.users(name, false)
	for _, c := range users {
		if c.State != runtime.Exited {
			return fmt.Errorf("container %s has volume %s", c.ID, name)
		}
	}
	for _, c := range users {
		e.Vanish(c.ID)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.volumes, name)
	return os.RemoveAll(e.own(name))
}

// users lists the containers that mount a volume, or only those that may write to it.
func (e *engine) users(name string, writing bool) []runtime.Container {
	all, _ := e.List(context.Background()) // it fails only with its context
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.DeleteFunc(all, func(c runtime.Container) bool {
		return !slices.ContainsFunc(e.mounts[c.ID], func(v api.Volume) bool { return v.Source == name && !(writing && v.ReadOnly) })
	})
}

// writers lists the running containers that may write to a volume.
func (e *engine) writers(name string) (ids []string) {
	for _, c := range e.users(name, true) {
		if c.State == runtime.Running {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

func (e *engine) Start(ctx context.Context, spec runtime.Spec, progress func(api.TaskState, string)) (c runtime.Container, err error) {
	if err := e.answers(ctx); err != nil {
		return c, err
	}
	named := slices.DeleteFunc(slices.Clone(spec.Access.Volumes), func(v api.Volume) bool { return !v.Named() })
	for _, v := range named {
		if _, err := e.VolumeFiles(ctx, v.Source); err != nil {
			return c, fmt.Errorf("this node does not have its volume %s any more", v.Source)
		}
	}
	var until time.Time
	if spec.Lease != nil {
		if until, err = spec.Lease(); err != nil {
			return c, err
		}
	}
	spec.Access.Volumes = nil // the fake knows only volumes of its own
	if c, err = e.Driver.Start(ctx, spec, progress); err != nil {
		return c, err
	}
	e.mu.Lock()
	e.mounts[c.ID] = named
	e.mu.Unlock()
	for _, v := range named {
		if v.Source == volume {
			e.started(e.dirOf(volume), v.ReadOnly)
		}
	}
	return c, e.Lease(ctx, []string{c.ID}, until)
}

func (e *engine) Stop(ctx context.Context, id string, grace time.Duration) error {
	if err := e.answers(ctx); err != nil {
		return err
	}
	return e.Driver.Stop(ctx, id, grace)
}

func (e *engine) Freeze(ctx context.Context, _ []string, _ time.Duration) (func() (time.Duration, error), error) {
	if err := e.answers(ctx); err != nil {
		return nil, err
	}
	began := time.Now()
	e.frozen.Add(1)
	return func() (time.Duration, error) {
		e.frozen.Add(-1)
		return time.Since(began), nil
	}, nil
}

func (e *engine) Lease(ctx context.Context, containers []string, until time.Time) error {
	if err := e.answers(ctx); err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, id := range containers {
		if old := e.leases[id]; old != nil {
			old.Stop()
		}
		if !until.IsZero() {
			e.leases[id] = time.AfterFunc(time.Until(until), func() { e.Kill(id, 137) })
		}
	}
	return nil
}

// answers returns why a call has no effect, or nil.
func (e *engine) answers(ctx context.Context) error {
	if e.hangs.Load() {
		select {
		case <-ctx.Done():
		case <-time.After(30 * time.Second):
		}
	}
	if e.deaf.Load() || e.hangs.Load() {
		return errDeaf
	}
	return ctx.Err()
}

// known returns the volumes that the engine has, for setKnown.
func (e *engine) known() map[string]runtime.Volume {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.volumes)
}

func (e *engine) setKnown(volumes map[string]runtime.Volume) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.volumes = maps.Clone(volumes)
}
