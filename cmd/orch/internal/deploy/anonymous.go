package deploy

import (
	"context"
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
)

// nameAnonymous gives the anonymous volumes of the plan the names that they have in the cluster.
func (d *command) nameAnonymous(ctx context.Context, c cli.Client) error {
	if d.project == nil || !d.project.HasAnonymous() {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	volumes, err := readVolumes(ctx, c)
	if err != nil {
		return fmt.Errorf("cannot find out which volumes the cluster has: %w", err)
	}

	oneOff := ""
	if d.source.OneOff {
		oneOff = d.source.Services[0]
	}
	d.project.NameAnonymous(&d.plan, compose.Stored{Jobs: d.jobs, Volumes: volumes}, oneOff)
	return nil
}

// writtenByBoth returns a volume or directory to which both step and the stored job of its service write, and which must have one writer
// at a time. It returns "" if there is none.
func writtenByBoth(ctx context.Context, c api.Service, step, service api.Job) (string, error) {
	if data := step.BothWrite(service); data != "" || service.Name == "" || service.Type == api.GlobalJob {
		return data, nil
	}

	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	t, err := c.Task(ctx, api.TaskID{Job: service.Name}.Slot())
	if err != nil && api.CodeOf(err) != api.TaskNotFound {
		return "", fmt.Errorf("cannot find out which volumes %s has: %w", service.Name, err)
	}

	for _, s := range t.Storage {
		if s.Declared && !s.ReadOnly && step.Keeps(s) {
			return s.Path, nil
		}
	}
	return "", nil
}
