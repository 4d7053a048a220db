package hostcmd

import (
	"context"
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
)

// readNetworks asks the seed for the networks of its cluster.
func (c *installCommand) readNetworks(ctx context.Context) (list api.NetworkList, _ error) {
	err := c.seed.Ask(ctx, machine.Question{Command: "network ls", Answer: &list})
	return list, err
}

// checkIsolate refuses --isolate for an open cluster with jobs, whose owner has to see first what would be cut. It can tell only once the
// agent of the seed runs.
func (c *installCommand) checkIsolate(ctx context.Context) error {
	if !c.isolate || c.seed.Agent == nil {
		return nil
	}
	list, err := c.readNetworks(ctx)
	if err != nil {
		return machine.Refuse(c.seed.Name,
			"--isolate requires orch 0.5.0 or later on the host; see orch upgrade", "cannot list networks: %v", err)
	}
	if !list.Isolated && len(list.Jobs) > 0 {
		return machine.Refuse(c.seed.Name,
			"install without --isolate, then review the affected connections and confirm with: orch network isolate",
			"cannot use --isolate on an open cluster that already has jobs")
	}
	return nil
}

// finishIsolation acts on --isolate once all machines are members, and says whether the cluster is isolated.
func (c *installCommand) finishIsolation(ctx context.Context) error {
	list, err := c.readNetworks(ctx)
	switch {
	case list.Isolated:
		if _, err := c.seed.Run(ctx, c.seed.Shell()+`"$orch" network isolate --dry-run`, nil); err != nil {
			c.log.Warnf("nodes that cannot enforce network isolation will not run containers: %v", err)
		}
	case c.isolate:
		if err := c.checkIsolate(ctx); err != nil {
			return err
		}
		if _, err := c.seed.Run(ctx, c.seed.Shell()+`"$orch" network isolate --yes`, nil); err != nil {
			return c.seed.Fail(fmt.Errorf("the cluster is running, but could not be isolated: %w", err),
				"fix the problem, then run orch install again")
		}
	default:
		if err == nil { // an earlier release has no such command
			c.log.Notef("note: the cluster is open: every container can reach every service. To isolate projects: orch network isolate")
		}
		return nil
	}
	c.log.Notef("the cluster is isolated: containers can reach only services on a shared network")
	return nil
}
