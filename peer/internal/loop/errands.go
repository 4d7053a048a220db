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

// runSubmitted runs the functions that other parts of the node submit with [state.State.AskLoop], each in its own goroutine, until ctx is
// done.
func (l *Loop) runSubmitted(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case errand := <-l.state.Errands:
			go errand(l) // the caller of AskLoop waits for the errand
		}
	}
}

// RunFlow calls start with the core locked, and runs the returned flow, if any, to completion. It implements [state.Executor].
func (l *Loop) RunFlow(ctx context.Context, start func(*core.Core) *flow.Flow) {
	run := func(context.Context) {}
	l.update(func(c *core.Core) {
		if f := start(c); f != nil {
			run = l.startFlow(f)
		}
	})
	run(ctx)
}

// PrepareJob fetches the images of a job ahead of time, so that its tasks can start without delay. It implements [state.Executor].
func (l *Loop) PrepareJob(ctx context.Context, job string) error {
	err := state.ErrStopping // overwritten with the result if the flow completes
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

	// Cancel the flow if the caller gives up.
	defer context.AfterFunc(ctx, cancel)()
	run(ctx)
	return err
}

// serveRestart handles a request to restart a task on this node, and returns the task's status without waiting. The next tick runs the flow
// that stops and starts the task. No other action touches the slot until that flow has finished.
func (l *Loop) serveRestart(_ context.Context, req rpc.AttemptRequest) (_ rpc.TaskResponse, err error) {
	slot := record.SlotKey{Job: req.Job, Incarnation: req.Incarnation, Slot: req.Slot}
	now := time.Now()

	var task api.Task
	l.update(func(c *core.Core) {
		var restart *flow.Flow
		restart, err = c.Tasks.RestartTask(slot, req.Epoch, req.StopTimeout, now)
		if err == nil {
			l.queued = append(l.queued, l.startFlow(restart))
			task = status.Task(c.World(now), c.Table.Job(slot.Job), slot)
		}
	})

	l.state.Wake()
	return rpc.TaskResponse{Task: &task}, err
}
