package network

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/domains"
)

// checkEnforcesGuards returns an error if the job of a task has a guard, and the node that connects to it knows no guards. Such a node
// cannot read the job, so it acts on a version from before the guard.
func (n *Network) checkEnforcesGuards(from api.NodeID, task string) error {
	id, err := api.ParseTaskID(task)
	if err != nil {
		return err
	}
	guarded := false
	n.state.Read(func(c *core.Core) {
		j := c.Table.Job(id.Job)
		guarded = j != nil && slices.ContainsFunc(j.Spec.Domains, api.Domain.Guarded)
	})
	if guarded && domains.IgnoresGuards(n.state.View().Node(from)) {
		return fmt.Errorf("%w: %s has a guard, which the release of the calling node does not know", tunnel.NoTask, id.Job)
	}
	return nil
}
