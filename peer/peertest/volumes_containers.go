package peertest

// This file has the containers of a [VolumeEngine], and what they mount.

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Users lists the containers that mount a volume, or only those that may write to it.
func (e *VolumeEngine) Users(name string, writing bool) []runtime.Container {
	all, _ := e.Driver.List(context.Background()) // it fails only with its context
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.DeleteFunc(all, func(c runtime.Container) bool {
		return !slices.ContainsFunc(e.mounts[c.ID], func(v api.Volume) bool { return v.Source == name && !(writing && v.ReadOnly) })
	})
}

// Writers lists the running containers that may write to a volume, also by mounting the directory to which it is bound.
func (e *VolumeEngine) Writers(name string) (ids []string) {
	if outsider, ok := e.Outsiders.Load(name); ok {
		ids = append(ids, fmt.Sprint(outsider))
	}
	ids = append(ids, e.foreignWith(func(v api.Volume) bool { return v.Source == name && !v.ReadOnly })...)
	for _, c := range e.Users(name, true) {
		if c.State == runtime.Running {
			ids = append(ids, c.ID)
		}
	}
	return append(ids, e.bindWriters(name)...)
}

// bindWriters lists the running containers with a writable bind mount of the directory to which a volume is bound.
func (e *VolumeEngine) bindWriters(name string) (ids []string) {
	v, _ := e.volume(name)
	dir := runtime.VolumeFiles{Volume: v}.BoundDir()
	writes := func(m api.Volume) bool { return m.OfNode() && !m.ReadOnly && m.Source == dir }
	ids = e.foreignWith(writes)
	all, _ := e.Driver.List(context.Background()) // it fails only with its context

	e.mu.Lock()
	defer e.mu.Unlock()
	for _, c := range all {
		if c.State == runtime.Running && slices.ContainsFunc(e.mounts[c.ID], writes) {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

// Start starts a container if the node allows its access, and none of its volumes is lost.
func (e *VolumeEngine) Start(ctx context.Context, spec runtime.Spec,
	progress func(api.TaskState, string)) (c runtime.Container, err error) {
	if err := e.answers(ctx, "Start"); err != nil {
		return c, err
	}
	if err := e.permit(spec.Access); err != nil {
		return c, err
	}
	named := slices.DeleteFunc(slices.Clone(spec.Access.Volumes), func(v api.Volume) bool { return !v.Named() })
	for _, v := range named {
		if e.isLost(v.Source) {
			return c, fmt.Errorf("volume %s no longer exists on this node", v.Source)
		}
	}
	mounts, err := e.resolve(ctx, spec)
	if err != nil {
		return c, err
	}
	var until time.Time
	if spec.Lease != nil {
		until, err = spec.Lease()
		if err != nil {
			return c, err
		}
	}

	err = e.whenResponsive(ctx, func() error {
		c, err = e.Driver.Start(ctx, withoutSources(spec), progress)
		return err
	})
	if err != nil {
		return c, err
	}
	ofTask, err := e.mountTaskVolumes(spec, c)
	if err != nil {
		return c, err
	}
	sources := slices.DeleteFunc(slices.Clone(spec.Access.Volumes), func(v api.Volume) bool { return !v.Named() && !v.OfNode() })
	for _, v := range ofTask {
		mounts = append(mounts, v)
		sources = append(sources, v.Volume)
	}

	e.mu.Lock()
	e.mounts[c.ID] = sources
	e.mu.Unlock()
	e.listMounts(mounts)
	if e.Started != nil {
		e.Started(c.ID, spec, mounts)
	}
	return c, e.Lease(ctx, []string{c.ID}, until)
}

// withoutSources returns spec with only the targets of its mounts, since the fake driver has none of the engine's volumes.
func withoutSources(spec runtime.Spec) runtime.Spec {
	spec.Access.Volumes = slices.Clone(spec.Access.Volumes)
	for i, v := range spec.Access.Volumes {
		spec.Access.Volumes[i] = api.Volume{Target: v.Target}
	}
	return spec
}

// A Mount is a volume, a view of a copy or a directory that a container has.
type Mount struct {
	api.Volume
	Dir string // where its files really are; a directory of the node may be missing

	OfTask bool // it is a task volume, which the engine has added to the mounts of the specification
}

// resolve returns the mounts of a container that is about to start, and has the views of copies made.
func (e *VolumeEngine) resolve(ctx context.Context, spec runtime.Spec) (mounts []Mount, err error) {
	var views map[string]string
	if spec.View != nil {
		views, err = spec.View(ctx)
		if err != nil {
			return nil, err
		}
	}
	for _, v := range spec.Access.Volumes {
		switch {
		case v.Named():
			mounts = append(mounts, Mount{Volume: v, Dir: e.DirOf(v.Source)})
		case v.OfCopy():
			mounts = append(mounts, Mount{Volume: v, Dir: views[v.Source]})
		case v.OfNode():
			mounts = append(mounts, Mount{Volume: v, Dir: filepath.Join(e.root, v.Source)})
		}
	}
	return mounts, nil
}

// Stop stops a container.
func (e *VolumeEngine) Stop(ctx context.Context, id string, grace time.Duration) error {
	if err := e.answers(ctx, "Stop"); err != nil {
		return err
	}
	return e.whenResponsive(ctx, func() error { return e.Driver.Stop(ctx, id, grace) })
}

// Freeze counts in Frozen until it is resumed. A test that writes for a task has to wait meanwhile.
func (e *VolumeEngine) Freeze(ctx context.Context, _ []string, _ time.Duration) (func() (time.Duration, error), error) {
	if err := e.answers(ctx, "Freeze"); err != nil {
		return nil, err
	}
	if lag := time.Duration(e.Lags.Load()); lag > 0 && !timing.Sleep(ctx, lag) {
		return nil, ctx.Err()
	}
	began := time.Now()
	e.Frozen.Add(1)
	return func() (time.Duration, error) {
		e.Frozen.Add(-1)
		return time.Since(began), nil
	}, nil
}

// Lease has containers killed at a time, or never if that is zero. The fence does that on a real
// node, so a slow engine does not delay it.
func (e *VolumeEngine) Lease(ctx context.Context, containers []string, until time.Time) error {
	if err := e.reachable(ctx); err != nil {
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
