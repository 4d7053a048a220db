package requests

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
)

// Leave begins to leave the cluster. The node gives up its tasks, and Run returns ErrLeft once the
// last has gone elsewhere. With force it stops them, and does not wait until they run elsewhere. Without force, the only relay of some members is
// refused.
func (rq *Requests) Leave(_ context.Context, force bool) (err error) {
	if names := rq.parts.Monitor.OnlyRelayOf(rq.state.ID); len(names) > 0 && !force {
		return api.Errorf(api.RelayInUse, "node %s is the only relay between %s, which would be partitioned for good, and run tasks twice",
			rq.cfg.Name, names).
			WithHint("first join another machine that they can all dial, or have the machines of all homes but one leave; " +
				"orch leave --force leaves all the same")
	}
	rq.state.Update(func(c *core.Core) { err = c.Departure.Leave(force) })
	if err != nil {
		return err
	}
	rq.log.WithField("force", force).Info("leaving the cluster")
	rq.state.Wake()
	return nil
}
