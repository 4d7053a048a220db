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
	handover.oldOwners = map[string]map[int]string{}
	handover.etags = map[string]string{}
	for _, job := range planned {
		for _, port := range job.Ports {
			oldOwner, err := pl.oldPortOwner(job, port, planned, stored)
			if err != nil {
				return fmt.Errorf("cannot deploy %s (nothing was changed): %w", pl.plan.Project, err)
			}
			if oldOwner != "" {
				handover.add(job.Name, port.Published, oldOwner)
			}
		}
	}
	return nil
}

// add records that the new owner takes over the port from its old owner.
func (h *portHandover) add(newOwner string, port int, holder string) {
	if h.oldOwners[newOwner] == nil {
		h.oldOwners[newOwner] = map[int]string{}
	}
	h.oldOwners[newOwner][port] = holder
}

func hasIngressPort(job api.Job) bool { return slices.ContainsFunc(job.Ports, api.Port.Ingress) }

// oldPortOwner returns the name of the deployed job that must give up the port before the given job can publish it, or "" if
// there is none. It fails if that job will keep the port, or if another planned job also publishes it.
func (pl *planner) oldPortOwner(job api.Job, port api.Port, planned, stored []api.Job) (string, error) {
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

	for _, oldOwner := range stored {
		if !holdsPort(oldOwner, port) {
			continue
		}
		if err := pl.checkHandover(job.Name, port.Published, oldOwner.Name); err != nil {
			return "", err
		}
		return oldOwner.Name, nil
	}
	return "", nil
}

// holdsPort reports whether the job publishes the ingress port, and is neither stopped nor scaled to zero.
func holdsPort(job api.Job, port api.Port) bool {
	return job.Replicas > 0 && job.HasIngress(port.Published) && !isStopped(job)
}

// checkHandover checks that a published port can move from one job to another. The deploy must either update the old owner,
// or remove it with --prune.
func (pl *planner) checkHandover(newOwner string, port int, oldOwner string) error {
	if pl.plan.Has(oldOwner) {
		return nil
	}
	isOrphan := slices.Contains(pl.plan.orphans(), oldOwner)
	if !isOrphan {
		return api.PortHeld(newOwner, port, oldOwner)
	}
	if !pl.opts.Prune {
		return api.PortHeld(newOwner, port, oldOwner).
			WithHint("%s is no longer in the Compose file; to remove it and reuse its port, use %s", oldOwner, pl.opts.pruneFlag())
	}
	return nil
}
