package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// Stop sends the image's stop signal, which is SIGTERM by default, and SIGKILL after grace.
// Without grace it sends only SIGKILL. The engine resumes a paused container for that. A
// container that was never started is removed, since it has no exit code and no logs.
func (d *Driver) Stop(ctx context.Context, id string, grace time.Duration) error {
	in, c, err := d.inspect(ctx, id)
	if err == nil {
		err = d.stop(ctx, in, c, grace)
	}
	if err != nil {
		return fmt.Errorf("cannot stop the task: %w", err)
	}
	return nil
}

func (d *Driver) stop(ctx context.Context, in container.InspectResponse, c runtime.Container, grace time.Duration) error {
	defer d.forget(c.ID)
	switch c.State {
	case runtime.Exited:
		return nil
	case runtime.Created:
		return d.remove(ctx, c.ID, true)
	}
	var ended <-chan container.WaitResponse
	var faults <-chan error
	done, err := d.engine.Open(ctx, func(ctx context.Context, conn *engine.Conn) error {
		ended, faults = conn.ContainerWait(ctx, c.ID, container.WaitConditionNotRunning)
		return nil
	})
	if err != nil {
		return err
	}
	defer done()
	if grace > 0 {
		if err := d.signal(ctx, c.ID, cmp.Or(in.Config.StopSignal, "SIGTERM")); err != nil {
			return err
		}
	}
	patience := time.After(grace)
	for {
		select {
		case <-ended:
			// The engine updates its container list after it has answered the wait. An inspection returns only once it has.
			_, _ = d.inspectRaw(ctx, inspectTime, c.ID) // the container has exited, whatever the result
			return nil
		case err := <-faults:
			return d.checkEnded(ctx, c.ID, err)
		case <-ctx.Done():
			return ctx.Err()
		case <-patience:
			if err := d.signal(ctx, c.ID, "SIGKILL"); err != nil {
				return err
			}
		}
	}
}

// signal sends a signal to a container. It is no error if the container has ended, since
// the caller waits for that.
func (d *Driver) signal(ctx context.Context, id, signal string) error {
	err := d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		return conn.ContainerKill(ctx, id, signal)
	})
	if cerrdefs.IsConflict(err) || cerrdefs.IsNotFound(err) {
		return nil
	}
	return err
}

// checkEnded is called when the engine's wait for a container has failed with the error failed. It returns nil if the container has
// ended nevertheless.
func (d *Driver) checkEnded(ctx context.Context, id string, failed error) error {
	_, c, err := d.inspect(ctx, id)
	switch {
	case err != nil:
		return err
	case c.State == runtime.Exited:
		return nil
	}
	return fmt.Errorf("failed to wait for container %.12s to exit: %w", id, failed)
}

// Remove removes an exited container, its logs and those of its volumes that no other container of the task is to have. It also removes
// one that was created and not started. It fails if the container is being started.
func (d *Driver) Remove(ctx context.Context, id string) error {
	in, c, err := d.inspect(ctx, id)
	switch {
	case err != nil:
	case c.State == runtime.Running:
		err = errors.New("the container is running; stop it first")
	case d.isClaimed(strings.TrimPrefix(in.Name, "/")):
		err = errors.New("the container is starting")
	default:
		_, said := in.Config.Labels[labelKeep]
		volumes := said || len(kept(in.Config.Labels, in.Mounts)) == 0 // an earlier release has left unnamed volumes of the task to Docker
		err = d.removeWith(ctx, id, container.RemoveOptions{RemoveVolumes: volumes})
		if err == nil && d.cfg.Gateway != "" {
			_ = os.Remove(filepath.Join(d.cfg.Gateway, ownResolvConf(in.Name))) // most have none
		}
	}
	if err != nil {
		return fmt.Errorf("cannot remove container %.12s: %w", id, err)
	}
	return nil
}

// remove removes a container that is known to be this node's, or that Reap may remove. With
// force it removes a running one, too. If the engine is removing it already, it waits for
// that, since the name is not free before. It is no error if the container is gone.
func (d *Driver) remove(ctx context.Context, id string, force bool) error {
	return d.removeWith(ctx, id, container.RemoveOptions{RemoveVolumes: true, Force: force})
}

func (d *Driver) removeWith(ctx context.Context, id string, o container.RemoveOptions) error {
	defer d.forget(id)
	err := d.engine.Do(ctx, engine.RemoveTime, func(ctx context.Context, conn *engine.Conn) error {
		err := conn.ContainerRemove(ctx, id, o)
		if !cerrdefs.IsConflict(err) || !strings.Contains(err.Error(), "already in progress") {
			return err
		}
		gone, faults := conn.ContainerWait(ctx, id, container.WaitConditionRemoved)
		select {
		case r := <-gone:
			if r.Error != nil {
				return errors.New(r.Error.Message)
			}
			return nil
		case err := <-faults:
			return err // not found, if it is gone already
		}
	})
	return unlessGone(err)
}

// unlessGone returns nil if err says that the engine does not have something, and otherwise err.
func unlessGone(err error) error {
	if cerrdefs.IsNotFound(err) {
		return nil
	}
	return err
}
