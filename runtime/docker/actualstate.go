package docker

import (
	"context"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// The state in Docker's container list can be out of date, because the engine updates the list only after it has saved the new state to
// disk. That happens shortly after a wait for the container has returned (https://github.com/moby/moby/issues/50133), and never if the
// disk is full. An inspection always has the actual state, so every decision about a container's state is based on one.

// isRunning reports whether a listed container is running or paused, according to an inspection. If the engine answers but cannot inspect
// the container, as when its files are lost, the list decides.
func isRunning(ctx context.Context, conn *engine.Conn, listed container.Summary) (bool, error) {
	in, err := conn.ContainerInspect(ctx, listed.ID)
	switch {
	case cerrdefs.IsNotFound(err):
		return false, nil
	case err != nil && !cerrdefs.IsInternal(err):
		return false, err
	case err != nil || in.ContainerJSONBase == nil || in.State == nil:
		return listed.State == container.StateRunning || listed.State == container.StatePaused, nil
	}
	return in.State.Running, nil
}
