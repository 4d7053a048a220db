package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// checkPorts fails if a service asks for an ingress port that another job holds and keeps. It records in plan.ports the ports that pass
// from one job of the project to another.
func (pl *planner) checkPorts(ctx context.Context, c console.Client) error {
	if !slices.ContainsFunc(pl.plan.Jobs(), func(j api.Job) bool { return slices.ContainsFunc(j.Ports, api.Port.Ingress) }) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	all, err := c.Jobs(ctx)
	if err != nil {
		return fmt.Errorf("cannot determine which ports are taken: %w", err)
	}

	wanted := pl.plan.Jobs()
	pl.plan.ports.from, pl.plan.ports.etags = map[string]map[int]string{}, map[string]string{}
	for _, job := range wanted {
		for _, p := range job.Ports {
			holder, err := pl.portHolder(job, p, wanted, all)
			if err != nil {
				return fmt.Errorf("cannot deploy %s (nothing was changed): %w", pl.plan.Project, err)
			}
			if holder == "" {
				continue
			}

			if pl.plan.ports.from[job.Name] == nil {
				pl.plan.ports.from[job.Name] = map[int]string{}
			}
			pl.plan.ports.from[job.Name][p.Published] = holder
		}
	}
	return nil
}

// portHolder returns the one of the stored jobs from which job takes over the port p, or "". It fails if that job keeps the port, or if
// another of the wanted jobs asks for it too.
func (pl *planner) portHolder(job api.Job, p api.Port, wanted, stored []api.Job) (string, error) {
	holds := func(j api.Job) bool { return j.Replicas > 0 && j.HasIngress(p.Published) && !isStopped(j) }
	if !p.Ingress() || job.Replicas == 0 || holds(pl.plan.stored[job.Name]) {
		return "", nil
	}

	if i := slices.IndexFunc(wanted, func(j api.Job) bool { return j.Name != job.Name && holds(j) }); i >= 0 {
		return "", api.PortHeld(job.Name, p.Published, wanted[i].Name).
			WithHint("both services publish this port in the Compose file; change one of them")
	}

	i := slices.IndexFunc(stored, holds)
	if i < 0 {
		return "", nil
	}
	holder := stored[i].Name

	switch isOrphan := slices.Contains(pl.plan.orphans(), holder); {
	case pl.plan.Has(holder), isOrphan && pl.opts.Prune:
		return holder, nil
	case isOrphan:
		return "", api.PortHeld(job.Name, p.Published, holder).
			WithHint("%s is no longer in the Compose file; to remove it and reuse its port, use --prune", holder)
	}
	return "", api.PortHeld(job.Name, p.Published, holder)
}
