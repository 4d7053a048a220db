package health

import (
	"context"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// maxOverrun is how long after its timeout a check normally ends.
const maxOverrun = 500 * time.Millisecond

// Task is a running task with a health check.
type Task struct {
	ID        string // the ID of its container
	StartedAt time.Time
	Check     api.Healthcheck
	Least     time.Duration               // the least pause between checks while it is starting; at least 250 ms
	Probe     func(context.Context) error // checks it once
	// Sure is called after Probe has failed, and reports whether the task is to blame. A failure that the engine may have caused does
	// not count. If Sure is nil, all failures count.
	Sure func(context.Context) bool
}

// Checks runs the health checks of the tasks of one driver, and keeps their results. It is safe for concurrent use.
type Checks struct {
	added chan struct{} // of capacity 1; full if Run may have to begin the checks of a task

	mu    sync.Mutex       // guards tasks and their fields
	tasks map[string]*task // by ID
}

// task is a Task and what its checks have said so far.
type task struct {
	Task
	status status
	end    func() // ends its checks; nil while nobody makes them
}

// New returns Checks without tasks.
func New() *Checks { return &Checks{added: make(chan struct{}, 1), tasks: map[string]*task{}} }

// Keep sets the tasks to check. The checks of new or restarted tasks begin, those of known ones go on as before, and those of all other
// tasks end.
func (c *Checks) Keep(tasks []Task) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.tasks
	c.tasks = make(map[string]*task, len(tasks))
	for _, t := range tasks {
		if old := before[t.ID]; old != nil && old.StartedAt.Equal(t.StartedAt) {
			c.tasks[t.ID] = old
			delete(before, t.ID)
			continue
		}
		c.tasks[t.ID] = &task{Task: t, status: status{health: runtime.HealthStarting}}
		c.wake()
	}
	for _, gone := range before {
		gone.stop()
	}
}

// Drop ends the checks of a task.
func (c *Checks) Drop(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.tasks[id]; t != nil {
		t.stop()
		delete(c.tasks, id)
	}
}

// stop ends the checks of t. The caller holds the mutex.
func (t *task) stop() {
	if t.end != nil {
		t.end()
	}
}

// Of returns the health of a task, and what its last check said if that has failed. A task that is
// not known yet is starting.
func (c *Checks) Of(id string) (runtime.Health, string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.tasks[id]; t != nil {
		return t.status.health, t.status.report
	}
	return runtime.HealthStarting, ""
}

// wake makes Run begin the checks of the tasks that nobody checks yet.
func (c *Checks) wake() {
	select {
	case c.added <- struct{}{}:
	default:
	}
}

// Run makes the checks until ctx ends, and calls changed when the health of a task has changed. If
// several run at the same time, they share the tasks.
func (c *Checks) Run(ctx context.Context, changed func()) {
	var checking sync.WaitGroup
	defer c.wake() // the tasks are free for another Run
	defer checking.Wait()
	for {
		c.mu.Lock()
		for _, t := range c.tasks {
			if t.end != nil {
				continue
			}
			own, cancel := context.WithCancel(ctx)
			t.end = cancel
			checking.Go(func() {
				defer cancel()
				c.follow(own, t, changed)
				c.mu.Lock()
				t.end = nil
				c.mu.Unlock()
			})
		}
		c.mu.Unlock()
		select {
		case <-c.added:
		case <-ctx.Done():
			return
		}
	}
}

// follow checks one task until ctx ends.
func (c *Checks) follow(ctx context.Context, t *task, changed func()) {
	rules := rulesOf(t.Task)
	started := time.Now().Add(-max(0, time.Since(t.StartedAt))) // unlike StartedAt, it is right when the clock is set back
	next := started.Add(rules.pause(runtime.HealthStarting, 0)) // in the past if an earlier agent has started it long ago
	for timing.Sleep(ctx, time.Until(next)) {
		begun := time.Now()
		err := probe(ctx, t.Probe, rules.timeout)

		// A check that overruns its timeout may have failed only because the agent has stalled. The repeat counts in any case.
		if err != nil && time.Since(begun) > rules.timeout+maxOverrun {
			err = probe(ctx, t.Probe, rules.timeout)
		}
		if ctx.Err() != nil {
			return
		}
		if err == nil || t.Sure == nil || t.Sure(ctx) {
			c.mu.Lock()
			before := t.status.health
			t.status = rules.after(t.status, begun.Sub(started), err)
			news := t.status.health != before
			c.mu.Unlock()
			if news {
				changed()
			}
		}
		now := time.Now()
		health, _ := c.Of(t.ID)
		next = now.Add(rules.pause(health, now.Sub(started)))
	}
}
