package loop

import (
	"context"
	"errors"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// runErrands does what other parts of the node ask for with [state.State.AskLoop], until ctx ends.
func (l *Loop) runErrands(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case errand := <-l.state.Errands:
			go errand(l) // the caller of AskLoop waits for the errand
		}
	}
}

// RunFlow implements [state.Executor].
func (l *Loop) RunFlow(ctx context.Context, start func(*core.Core) *flow.Flow) {
	run := func(context.Context) {}
	l.update(func(c *core.Core) {
		if f := start(c); f != nil {
			run = l.startFlow(f)
		}
	})
	run(ctx)
}

// PrepareJob implements [state.Executor].
func (l *Loop) PrepareJob(ctx context.Context, job string) error {
	err := state.ErrStopping // unless the flow gets to its end
	var run func(context.Context)
	var cancel func()
	l.update(func(c *core.Core) {
		if f := c.Prefetcher.PrepareJob(job, func(result error) { err = result }); f != nil {
			run = l.startFlow(f)
			cancel = f.Cancel
		}
	})
	if run == nil {
		return errors.New("job " + job + " is unknown to the node or cannot run there")
	}

	defer context.AfterFunc(ctx, cancel)()
	run(ctx)
	return err
}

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
