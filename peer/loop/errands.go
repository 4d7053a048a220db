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
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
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
	var run func(context.Context)
	l.update(func(c *core.Core) {
		if f := start(c); f != nil {
			run = l.startFlow(f)
		}
	})

	if run != nil {
		run(ctx)
	}
}

// PrepareJob fetches the images of a job ahead of time, so that its tasks can start without delay. It implements [state.Executor].
func (l *Loop) PrepareJob(ctx context.Context, job string) error {
	result := state.ErrStopping // returned if the node stops before the flow completes
	setResult := func(err error) { result = err }

	var run func(context.Context)
	var cancelFlow func()
	l.update(func(c *core.Core) {
		if fetch := c.Prefetcher.PrepareJob(job, setResult); fetch != nil {
			run = l.startFlow(fetch)
			cancelFlow = fetch.Cancel
		}
	})
	if run == nil {
		return errors.New("job " + job + " is unknown to the node, or the node lacks the job's driver")
	}

	// Cancel the flow if the caller gives up.
	unregister := context.AfterFunc(ctx, cancelFlow)
	defer unregister()

	run(ctx)
	return result
}

// serveRestart handles a request to restart a task on this node, and returns the task's status without waiting.
func (l *Loop) serveRestart(_ context.Context, req rpc.AttemptRequest) (rpc.TaskResponse, error) {
	now := time.Now()

	var task api.Task
	var err error
	l.update(func(c *core.Core) { task, err = l.queueRestart(c, req, now) })

	l.state.Wake()
	return rpc.TaskResponse{Task: &task}, err
}

// queueRestart queues the restart of a task for the next tick, and returns the task's status. No other action touches the
// slot until the restart has finished. The core must be locked.
func (l *Loop) queueRestart(c *core.Core, req rpc.AttemptRequest, now time.Time) (api.Task, error) {
	slot := record.SlotKey{Job: req.Job, Incarnation: req.Incarnation, Slot: req.Slot}
	restart, err := c.Tasks.RestartTask(slot, req.Epoch, req.StopTimeout, now)
	if err != nil {
		return api.Task{}, err
	}

	if restart != nil {
		l.queued = append(l.queued, l.startFlow(restart))
	}
	return status.Task(c.World(now), c.Table.Job(slot.Job), slot), nil
}
