package docker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/internal/health"
)

// An engine makes its first check of a container when the interval has passed, which is five minutes for some images.
// Updates and other services wait for the result. So the node makes the same check every few seconds, until it passes or
// the engine says how healthy the container is. Only the engine can call a container unhealthy.

// checkEarly returns the task with which the node runs the health check of c itself, while the engine still calls c starting. If such a
// check has passed already, checkEarly marks c as healthy.
func (d *Driver) checkEarly(c *runtime.Container) health.Task {
	if is, _ := d.checks.Of(c.ID); is == runtime.Healthy {
		c.Health, c.HealthReport = is, ""
	}
	return health.Task{
		ID: c.ID, StartedAt: c.StartedAt,
		Check: api.Healthcheck{Interval: api.Duration(24 * time.Hour)}, // once it has passed, it is not needed again
		Least: 2 * time.Second,                                         // engines are slow to run commands
		Probe: func(ctx context.Context) error { return d.probe(ctx, c.ID) },
	}
}

// probe runs the health check command of a container once with exec, as its engine would, and fails unless it exits with 0.
func (d *Driver) probe(ctx context.Context, id string) error {
	in, err := d.inspectRaw(ctx, engine.CallTime, id)
	if err != nil {
		return err
	}
	command := checkCommand(in.Config)
	if len(command) == 0 {
		return errors.New("the container has no health check")
	}
	end, err := d.Exec(ctx, id, api.Exec{Command: command}, api.ExecClient{Stdout: io.Discard, Stderr: io.Discard})
	if err == nil && end.ExitCode != 0 {
		err = fmt.Errorf("exit code %d", end.ExitCode)
	}
	return err
}

// checkCommand returns the command of a health check, or nil if there is none.
func checkCommand(c *container.Config) []string {
	if c.Healthcheck == nil || len(c.Healthcheck.Test) < 2 {
		return nil
	}
	test := c.Healthcheck.Test
	if test[0] != "CMD-SHELL" {
		return test[1:]
	}
	shell := []string{"/bin/sh", "-c"}
	if len(c.Shell) > 0 {
		shell = c.Shell
	}
	return append(slices.Clone(shell), test[1])
}
