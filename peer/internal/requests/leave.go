package requests

import (
	"context"

	"github.com/exitae337/orchestergo/peer/core"
)

// Leave begins to leave the cluster. The node gives up its tasks, and Run returns ErrLeft once the
// last has gone elsewhere. With force it stops them, and does not wait until they run elsewhere.
func (rq *Requests) Leave(_ context.Context, force bool) (err error) {
	rq.state.Update(func(c *core.Core) { err = c.Leave(force) })
	if err != nil {
		return err
	}
	rq.log.WithField("force", force).Info("leaving the cluster")
	rq.state.Wake()
	return nil
}
