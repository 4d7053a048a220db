package deploy

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// outputWait is how long the deploy waits for more output from a finished step before it continues.
const outputWait = 3 * time.Second

// A stepOutput streams the logs of a step's tasks to the observer. The logs cannot be read later, because a successful step is removed.
type stepOutput struct {
	runner   stepRunner
	ctx      context.Context
	cancel   context.CancelFunc
	followed map[string]bool // by attempt
	readers  sync.WaitGroup
	lines    atomic.Int64
}

func newStepOutput(ctx context.Context, runner stepRunner) *stepOutput {
	o := &stepOutput{runner: runner, followed: map[string]bool{}}
	o.ctx, o.cancel = context.WithCancel(ctx)
	return o
}

// follow starts streaming the task's log in the background. It does nothing if the task has no container yet or is already being followed.
func (o *stepOutput) follow(task api.Task) {
	// Attempt identifies one placement of the task on a node.
	if task.ContainerID == "" || o.followed[task.Attempt] {
		return
	}
	o.followed[task.Attempt] = true

	printLine := func(line api.LogLine) error {
		if line.Fault == nil {
			o.runner.observe(StepOutput{Step: task.Job, Line: line.Line})
			o.lines.Add(1)
		}
		return nil
	}
	wholeLog := api.LogOptions{Follow: true, Tail: -1}
	o.readers.Go(func() {
		// The result of the step does not depend on its log, so errors are ignored.
		_ = o.runner.waiter.Service.Logs(o.ctx, []string{task.Attempt}, wholeLog, printLine)
	})
}

// drain waits for the remaining output of tasks that have exited. It gives up when no line has arrived for outputWait.
func (o *stepOutput) drain() {
	done := make(chan struct{})
	go func() {
		o.readers.Wait()
		close(done)
	}()

	for {
		linesBefore := o.lines.Load()
		select {
		case <-done:
			return
		case <-time.After(outputWait):
			if o.lines.Load() == linesBefore {
				return
			}
		}
	}
}

// stop cancels the log streams and reports whether any line was printed.
func (o *stepOutput) stop() (printed bool) {
	o.cancel()
	o.readers.Wait()
	return o.lines.Load() > 0
}
