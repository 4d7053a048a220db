package deploy

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// outputWait is how long the output of a step that has ended may pause before the deploy continues without the rest.
const outputWait = 3 * time.Second

// A stepOutput passes on what the tasks of a step write, as they write it. A step is removed once it has succeeded, and its log with it.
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

// follow begins to pass on the output of t, once t has started.
func (o *stepOutput) follow(t api.Task) {
	if t.ContainerID == "" || o.followed[t.Attempt] {
		return
	}

	o.followed[t.Attempt] = true
	o.readers.Go(func() {
		// The result of the step does not depend on its log, so errors are ignored.
		_ = o.runner.waiter.Service.Logs(o.ctx, []string{t.Attempt}, api.LogOptions{Follow: true, Tail: -1}, func(l api.LogLine) error {
			if l.Fault == nil {
				o.runner.observe(StepOutput{Step: t.Job, Line: l.Line})
				o.lines.Add(1)
			}
			return nil
		})
	})
}

// drain waits for the remaining output of tasks that have ended.
func (o *stepOutput) drain() {
	done := make(chan struct{})
	go func() {
		o.readers.Wait()
		close(done)
	}()

	for seen := int64(-1); seen != o.lines.Load(); {
		seen = o.lines.Load()
		select {
		case <-done:
			return
		case <-time.After(outputWait):
		}
	}
}

// stop ends the output, and reports whether there was any.
func (o *stepOutput) stop() (printed bool) {
	o.cancel()
	o.readers.Wait()
	return o.lines.Load() > 0
}
