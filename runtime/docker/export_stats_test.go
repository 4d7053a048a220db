package docker

import (
	"context"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/cgroup"
)

// StatsOfEngine is Stats for an agent that sees no cgroups.
func (d *Driver) StatsOfEngine(ctx context.Context, running []runtime.Container) (map[string]runtime.Stats, error) {
	return d.stats(ctx, running, cgroup.NewReader("/", nil))
}
