package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/fence"
)

var (
	_ runtime.ProcessFreezer = (*Driver)(nil)
	_ runtime.Leaser         = (*Driver)(nil)
)

// Freeze pauses the containers that may write to one of the volumes, also those that orch has not started. They go on when resume is
// called, when the agent ends, and after longest in any case. Resume returns how long they were paused, and fails if somebody may have
// written to the volumes meanwhile.
func (d *Driver) Freeze(ctx context.Context, volumes []string, longest time.Duration) (resume func() (time.Duration, error), err error) {
	frozen, err := d.FreezeProcesses(ctx, volumes, longest)
	return frozen.Resume, err
}

// FreezeProcesses is like Freeze, but its result can also list the processes of the paused containers.
func (d *Driver) FreezeProcesses(ctx context.Context, volumes []string, longest time.Duration) (frozen runtime.Frozen, err error) {
	before, err := d.writersOf(ctx, volumes)
	if err != nil {
		return frozen, err
	}
	all, err := d.fenceContainers(ctx, before, false)
	if err != nil {
		return frozen, err
	}
	thaw := func() (time.Duration, error) { return 0, nil }
	if len(all) > 0 {
		thaw, err = d.fence.Freeze(ctx, all, longest)
		if err != nil {
			return frozen, err
		}
	}
	frozen.Processes = func() ([]int, error) {
		if len(all) < len(before) {
			return nil, errors.New("a container is paused or has just exited")
		}
		return processesOf(all)
	}
	frozen.Resume = func() (time.Duration, error) {
		held, err := thaw()
		if err != nil {
			return held, err
		}
		after, err := d.writersOf(ctx, volumes)
		if err == nil && slices.ContainsFunc(after, func(id string) bool { return !slices.Contains(before, id) }) {
			err = errors.New("another container has started writing to the volume")
		}
		return held, err
	}
	return frozen, nil
}

// writersOf returns the IDs of the running containers that may write to one of the volumes.
func (d *Driver) writersOf(ctx context.Context, volumes []string) (ids []string, err error) {
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		for _, name := range volumes {
			v, err := conn.VolumeInspect(ctx, name)
			if err != nil {
				return err
			}
			writers, err := runningWriters(ctx, conn, name, runtime.VolumeFiles{Volume: volumeOf(v)}.BoundDir())
			if err != nil {
				return err
			}
			for _, c := range writers {
				ids = append(ids, c.ID)
			}
		}
		slices.Sort(ids)
		ids = slices.Compact(ids)
		return nil
	})
	return ids, err
}

// fenceContainers returns, for each running container among ids, what package fence needs to freeze or kill it: its cgroup and the
// engine's socket. Paused containers are included only if paused is true.
func (d *Driver) fenceContainers(ctx context.Context, ids []string, paused bool) (out []fence.Container, err error) {
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		for _, id := range ids {
			c, err := conn.ContainerInspect(ctx, id)
			if cerrdefs.IsNotFound(err) {
				continue
			}
			if err != nil {
				return err
			}
			if c.State == nil {
				return fmt.Errorf("the docker engine did not report the state of container %.12s", id)
			}
			if c.State.Running && (paused || !c.State.Paused) {
				out = append(out, fence.Find(c.ID, c.State.Pid, d.engine.Socket()))
			}
		}
		return nil
	})
	return out, err
}

// Lease has the containers with these IDs killed at the time until, even if the agent dies, unless a later call extends the lease. The
// zero time releases them, so that they run on without a lease.
func (d *Driver) Lease(ctx context.Context, containers []string, until time.Time) error {
	if until.IsZero() {
		return d.fence.Release(containers)
	}
	known, others := d.fence.Known(containers) // an engine that hangs must not end the containers that it runs
	if len(known) > 0 {
		if err := d.fence.Lease(known, until); err != nil {
			return err
		}
	}
	if len(others) == 0 {
		return nil
	}
	all, err := d.fenceContainers(ctx, others, true) // they may be frozen for a snapshot just now
	if err != nil || len(all) == 0 {
		return err
	}
	return d.fence.Lease(all, until)
}

// giveFirstLease gives the container id its lease before it starts, if its plan asks for one. The container has no cgroup yet, so the
// fence would kill it through the engine.
func (d *Driver) giveFirstLease(p plan, id string) error {
	if p.lease == nil {
		return nil
	}
	until, err := p.lease()
	switch {
	case err != nil:
		return err
	case until.IsZero():
		return d.fence.Release([]string{id}) // it may have had one before it exited
	}
	return d.fence.Lease([]fence.Container{{ID: id, Engine: d.engine.Socket()}}, until)
}
