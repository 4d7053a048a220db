package host

import (
	"context"
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// readNetworks asks the seed for the networks of its cluster.
func (c *installCommand) readNetworks(ctx context.Context) (list api.NetworkList, _ error) {
	err := c.seed.Ask(ctx, machine.Question{Command: "network ls", Answer: &list})
	return list, err
}

// checkIsolate refuses --isolate for an open cluster with jobs, whose owner has to see first what would be cut. It can tell only once the
// agent of the seed runs.
func (c *installCommand) checkIsolate(ctx context.Context) error {
	if c.isolate == nil || !*c.isolate || c.seed.Agent == nil {
		return nil
	}
	list, err := c.readNetworks(ctx)
	if err != nil {
		return machine.Refuse(c.seed.Name, "for details, run on the host: orch network ls", "cannot list networks: %v", err)
	}
	if !list.Isolated && len(list.Jobs) > 0 {
		return machine.Refuse(c.seed.Name,
			"install without --isolate, then review the affected connections and confirm with: orch network isolate",
			"cannot use --isolate on an open cluster that already has jobs")
	}
	return nil
}

// openNewCluster acts on --isolate=false, once the agent of the seed runs and before other machines join it.
func (c *installCommand) openNewCluster(ctx context.Context) error {
	if c.isolate == nil || *c.isolate {
		return nil
	}

	list, err := c.readNetworks(ctx)
	if err == nil {
		isNew := len(c.seed.Agent.Others()) == 0 && len(list.Jobs) == 0 && !list.Chosen
		if list.Isolated && !isNew {
			c.log.Warnf("--isolate=false is ignored for an existing cluster; to open it, run: orch network open")
			return nil
		}
		_, err = c.seed.Run(ctx, c.seed.Shell()+`"$orch" network open`, nil)
	}
	if err != nil {
		return c.seed.Fail(fmt.Errorf("cannot open the cluster: %w", err), "fix the problem, then run orch install again")
	}
	return nil
}

// finishIsolation acts on an explicit --isolate once all machines are members, and says whether the cluster is isolated. Without the flag,
// the seed's agent has isolated a new cluster if it can filter.
func (c *installCommand) finishIsolation(ctx context.Context) error {
	list, err := c.readNetworks(ctx)
	switch {
	case list.Isolated:
		if _, err := c.seed.Run(ctx, c.seed.Shell()+`"$orch" network isolate --dry-run`, nil); err != nil {
			c.log.Warnf("nodes that cannot enforce network isolation will not run containers: %v; %s", err, reason.TryFilterOrOpen)
		}
	case c.isolate != nil && *c.isolate:
		if err := c.checkIsolate(ctx); err != nil {
			return err
		}
		if _, err := c.seed.Run(ctx, c.seed.Shell()+`"$orch" network isolate --yes`, nil); err != nil {
			return c.seed.Fail(fmt.Errorf("the cluster is running, but could not be isolated: %w", err),
				"fix the problem, then run orch install again")
		}
	case list.Limited:
		c.log.Warnf("%s; %s", reason.ClusterLimited, reason.TryIsolateOrOpen)
		return nil
	default:
		if err == nil { // after an error, it is unknown whether the cluster is open
			c.log.Notef("note: the cluster is open: every container can reach every service. To isolate projects: orch network isolate")
		}
		return nil
	}
	c.log.Notef("the cluster is isolated: containers can reach only services on a shared network")
	return nil
}
