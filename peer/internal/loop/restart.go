package loop

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// serveRestart begins to restart a task of this node, and returns the task. The next tick runs the flow that stops and starts it;
// until that ends, nothing else is done to the slot.
func (l *Loop) serveRestart(_ context.Context, req rpc.AttemptRequest) (_ rpc.TaskResponse, err error) {
	k := record.SlotKey{Job: req.Job, Incarnation: req.Incarnation, Slot: req.Slot}
	now := time.Now()
	var t api.Task
	l.update(func(c *core.Core) {
		var f *flow.Flow
		f, err = c.Tasks.RestartTask(k, req.Epoch, req.StopTimeout, now)
		if err == nil {
			l.queued = append(l.queued, l.startFlow(f))
			t = status.Task(c.World(now), c.Table.Job(k.Job), k)
		}
	})
	l.state.Wake()
	return rpc.TaskResponse{Task: &t}, err
}
