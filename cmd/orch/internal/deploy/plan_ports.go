package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// checkPorts fails if a service requests an ingress port that another job will continue to use. Ports that move between jobs of the project
// are recorded in plan.ports.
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

// portHolder returns the name of the stored job that must release the port before the given job can publish it, or "" if no handover is
// needed. It fails if the holder will keep the port, or if another planned job also requests it.
func (pl *planner) portHolder(job api.Job, port api.Port, planned, stored []api.Job) (string, error) {
	holdsPort := func(j api.Job) bool { return j.Replicas > 0 && j.HasIngress(port.Published) && !isStopped(j) }
	if !port.Ingress() || job.Replicas == 0 || holdsPort(pl.plan.stored[job.Name]) {
		return "", nil
	}

	if i := slices.IndexFunc(planned, func(j api.Job) bool { return j.Name != job.Name && holdsPort(j) }); i >= 0 {
		return "", api.PortHeld(job.Name, port.Published, planned[i].Name).
			WithHint("both services publish this port in the Compose file; change one of them")
	}

	i := slices.IndexFunc(stored, holdsPort)
	if i < 0 {
		return "", nil
	}
	holder := stored[i].Name

	switch isOrphan := slices.Contains(pl.plan.orphans(), holder); {
	case pl.plan.Has(holder), isOrphan && pl.opts.Prune:
		// The holder is about to be updated without the port, or pruned.
		return holder, nil
	case isOrphan:
		return "", api.PortHeld(job.Name, port.Published, holder).
			WithHint("%s is no longer in the Compose file; to remove it and reuse its port, use --prune", holder)
	}
	return "", api.PortHeld(job.Name, port.Published, holder)
}
