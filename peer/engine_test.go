package peer_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// handle is an agent's connection to the engine of its node. The engine outlives the agent.
type handle struct {
	*fake.Driver
	name string // of the driver, as in a job's specification
	mood *mood
	lost atomic.Bool // the agent is dead, and can change nothing any more
}

var errLost = errors.New("the agent that asks is dead")

// mood is how the engine of a node reacts to requests.
type mood struct {
	mu    sync.Mutex    // guards the other fields
	hangs chan struct{} // nil while the engine answers; closed when it answers again
	fails error         // the error of every start
	takes time.Duration // how long each start and each stop takes
}

// set changes the mood. An engine that hung answers again unless hang is true.
func (m *mood) set(hang bool, takes time.Duration, fails error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.takes, m.fails = takes, fails
	if m.hangs != nil {
		close(m.hangs)
		m.hangs = nil
	}
	if hang {
		m.hangs = make(chan struct{})
	}
}

// wait blocks while the engine hangs, or until ctx is done.
func (m *mood) wait(ctx context.Context) error {
	m.mu.Lock()
	hangs := m.hangs
	m.mu.Unlock()
	if hangs == nil {
		return nil
	}
	select {
	case <-hangs:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// batchRuns is how long a batch task runs before it succeeds.
const batchRuns = 20 * time.Second

// script tells the engine how a task behaves. A task with the command "batch" ends by itself.
func (m *mood) script(s runtime.Spec) fake.Behaviour {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := fake.Behaviour{StartErr: m.fails, StartTakes: m.takes, StopTakes: m.takes}
	if len(s.Command) > 0 && s.Command[0] == "batch" {
		b.Ends, b.RunFor = true, batchRuns
	}
	return b
}

// Name returns the name by which jobs choose this driver.
func (h *handle) Name() string { return h.name }

// do calls f unless the agent is dead. It first waits while the engine hangs.
func (h *handle) do(ctx context.Context, f func() error) error {
	if err := h.mood.wait(ctx); err != nil {
		return err
	}
	if h.lost.Load() {
		return errLost
	}
	return f()
}

func (h *handle) Check(ctx context.Context) error {
	return h.do(ctx, func() error { return h.Driver.Check(ctx) })
}

func (h *handle) List(ctx context.Context) (list []runtime.Container, err error) {
	err = h.do(ctx, func() error {
		list, err = h.Driver.List(ctx)
		return err
	})
	return list, err
}

func (h *handle) Start(ctx context.Context, s runtime.Spec, progress func(api.TaskState, string)) (c runtime.Container, err error) {
	err = h.do(ctx, func() error {
		c, err = h.Driver.Start(ctx, s, progress)
		return err
	})
	return c, err
}

func (h *handle) Stop(ctx context.Context, id string, grace time.Duration) error {
	return h.do(ctx, func() error { return h.Driver.Stop(ctx, id, grace) })
}

func (h *handle) Remove(ctx context.Context, id string) error {
	return h.do(ctx, func() error { return h.Driver.Remove(ctx, id) })
}

// Logs takes as long as a start if it has to search.
func (h *handle) Logs(ctx context.Context, id string, o api.LogOptions, each func(api.LogLine) error) error {
	h.mood.mu.Lock()
	takes := h.mood.takes
	h.mood.mu.Unlock()
	if o.Grep != "" {
		time.Sleep(takes)
	}
	return h.Driver.Logs(ctx, id, o, each)
}

// slow makes all starts and stops take that long from now on.
func (c *cluster) slow(takes time.Duration) {
	for _, n := range c.nodes {
		n.mood.set(false, takes, nil)
	}
}

// script sets how all tasks behave from now on.
func (c *cluster) script(b fake.Behaviour) {
	c.play(func(runtime.Spec) fake.Behaviour { return b })
}

// play sets how tasks behave from now on, by what they run.
func (c *cluster) play(script func(runtime.Spec) fake.Behaviour) {
	for _, n := range c.nodes {
		n.engine.Script = script
	}
}
