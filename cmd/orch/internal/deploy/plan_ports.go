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
	planned := pl.plan.Jobs()
	if !slices.ContainsFunc(planned, hasIngressPort) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	stored, err := c.Jobs(ctx)
	if err != nil {
		return fmt.Errorf("cannot determine which ports are taken: %w", err)
	}

	handover := &pl.plan.ports
	handover.holders = map[string]map[int]string{}
	handover.etags = map[string]string{}
	for _, job := range planned {
		for _, port := range job.Ports {
			holder, err := pl.portHolder(job, port, planned, stored)
			if err != nil {
				return fmt.Errorf("cannot deploy %s (nothing was changed): %w", pl.plan.Project, err)
			}
			if holder != "" {
				handover.add(job.Name, port.Published, holder)
			}
		}
	}
	return nil
}

// add records that the new owner takes over the port from its current holder.
func (h *portHandover) add(newOwner string, port int, holder string) {
	if h.holders[newOwner] == nil {
		h.holders[newOwner] = map[int]string{}
	}
	h.holders[newOwner][port] = holder
}

func hasIngressPort(job api.Job) bool { return slices.ContainsFunc(job.Ports, api.Port.Ingress) }

// portHolder returns the name of the stored job that must release the port before the given job can publish it, or "" if no handover is
// needed. It fails if the holder will keep the port, or if another planned job also requests it.
func (pl *planner) portHolder(job api.Job, port api.Port, planned, stored []api.Job) (string, error) {
	if !port.Ingress() || job.Replicas == 0 {
		return "", nil
	}
	if holdsPort(pl.plan.stored[job.Name], port) {
		return "", nil // the job already has the port
	}

	for _, other := range planned {
		if other.Name != job.Name && holdsPort(other, port) {
			return "", api.PortHeld(job.Name, port.Published, other.Name).
				WithHint("both services publish this port in the Compose file; change one of them")
		}
	}

	for _, holder := range stored {
		if !holdsPort(holder, port) {
			continue
		}
		if err := pl.checkHandover(job.Name, port.Published, holder.Name); err != nil {
			return "", err
		}
		return holder.Name, nil
	}
	return "", nil
}

// holdsPort reports whether the job publishes the ingress port, and is neither stopped nor scaled to zero.
func holdsPort(job api.Job, port api.Port) bool {
	return job.Replicas > 0 && job.HasIngress(port.Published) && !isStopped(job)
}

// checkHandover fails unless the holder of a port is about to be updated without the port, or pruned.
func (pl *planner) checkHandover(newOwner string, port int, holder string) error {
	if pl.plan.Has(holder) {
		return nil
	}
	isOrphan := slices.Contains(pl.plan.orphans(), holder)
	if !isOrphan {
		return api.PortHeld(newOwner, port, holder)
	}
	if !pl.opts.Prune {
		return api.PortHeld(newOwner, port, holder).
			WithHint("%s is no longer in the Compose file; to remove it and reuse its port, use --prune", holder)
	}
	return nil
}
