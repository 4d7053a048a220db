package peertest

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// installEngine gives n an engine without containers.
func (n *Node) installEngine() {
	n.Engine = fake.New(n.ID, n.Cluster.Secret.ClusterID())
	n.Engine.Script = n.faults.script
	n.faults.rand = rand.New(rand.NewPCG(uint64(n.Cluster.options.Seed), uint64(len(n.Cluster.Nodes))))
	if n.Cluster.options.Volumes {
		n.Volumes = newVolumeEngine(n.Root, n.newHandle())
	}
}

// EngineFaults say what is wrong with an engine. With the zero value, nothing is.
type EngineFaults struct {
	Hangs    bool          // calls about containers wait until the faults change
	Takes    time.Duration // how long each start and each stop takes
	StartErr error         // the error of every start

	Delay  time.Duration // how long every call waits before it has an effect
	Jitter time.Duration // the limit of a random time that is added to Delay
}

// FailNextCall makes the next call of a driver method, such as "VolumeFiles", fail without an
// effect. With "", the next call of any method fails.
func (n *Node) FailNextCall(method string) {
	s := &n.faults
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failing = append(s.failing, method)
}

// RepairEngine ends all faults of the engine of n, including those of FailNextCall.
func (n *Node) RepairEngine() {
	n.SetEngineFaults(EngineFaults{})

	s := &n.faults
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failing = nil
}

// Undisturbed calls f while no new call of an engine is delayed or fails. A test can so look at the
// cluster without waiting, and without using up a failure that is meant for an agent.
func (c *Cluster) Undisturbed(f func()) {
	for _, n := range c.Nodes {
		n.faults.suspended.Store(true)
		defer n.faults.suspended.Store(false)
	}
	f()
}

// SetEngineFaults replaces the faults of the engine of n.
func (n *Node) SetEngineFaults(f EngineFaults) {
	s := &n.faults
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current = f
	if s.hangs != nil {
		close(s.hangs)
		s.hangs = nil
	}
	if f.Hangs {
		s.hangs = make(chan struct{})
	}
}

// engineState is how the engine of a node reacts to requests.
type engineState struct {
	suspended atomic.Bool // see Cluster.Undisturbed

	mu      sync.Mutex // guards the fields below
	current EngineFaults
	hangs   chan struct{} // nil while the engine answers; closed when it answers again
	failing []string      // the arguments of FailNextCall that no call has matched yet
	rand    *rand.Rand    // for EngineFaults.Jitter
}

var errInternal = errors.New("the engine reports an internal error")

// disturb delays a call of a driver method, and returns an error if the call is to fail.
func (s *engineState) disturb(ctx context.Context, method string) error {
	if s.suspended.Load() {
		return nil
	}

	s.mu.Lock()
	delay := s.current.Delay
	if s.current.Jitter > 0 {
		delay += time.Duration(s.rand.Int64N(int64(s.current.Jitter)))
	}

	var err error
	if i := slices.IndexFunc(s.failing, func(m string) bool { return m == "" || m == method }); i >= 0 {
		s.failing = slices.Delete(s.failing, i, i+1)
		err = errInternal
	}
	s.mu.Unlock()

	if delay > 0 && !timing.Sleep(ctx, delay) {
		return ctx.Err()
	}
	return err
}

func (s *engineState) get() EngineFaults {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current
}

// wait blocks while the engine hangs, or until ctx is done.
func (s *engineState) wait(ctx context.Context) error {
	s.mu.Lock()
	hangs := s.hangs
	s.mu.Unlock()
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

// script tells the engine how a task behaves. A task with the command "batch" ends by itself.
func (s *engineState) script(spec runtime.Spec) fake.Behaviour {
	f := s.get()
	b := fake.Behaviour{StartErr: f.StartErr, StartTakes: f.Takes, StopTakes: f.Takes}
	if len(spec.Command) > 0 && spec.Command[0] == "batch" {
		b.Ends, b.RunFor = true, BatchRuns
	}
	return b
}

func (n *Node) newHandle() *handle {
	return &handle{Driver: n.Engine, name: n.Cluster.options.Driver, faults: &n.faults}
}

// handle is an agent's connection to the engine of its node. The engine outlives the agent.
type handle struct {
	*fake.Driver
	name   string // of the driver, as in a job's specification
	faults *engineState
	lost   atomic.Bool // the agent is dead, and can change nothing any more
}

var errLost = errors.New("the agent that asks is dead")

// BatchRuns is how long a batch task runs before it succeeds.
const BatchRuns = 20 * time.Second

// Name returns the name by which jobs choose this driver.
func (h *handle) Name() string { return h.name }

// do calls f unless the agent is dead. It first applies the faults of the engine.
func (h *handle) do(ctx context.Context, method string, f func() error) error {
	if err := h.faults.disturb(ctx, method); err != nil {
		return err
	}
	return h.whenResponsive(ctx, f)
}

// whenResponsive calls f unless the agent is dead. It first waits while the engine hangs.
func (h *handle) whenResponsive(ctx context.Context, f func() error) error {
	if err := h.faults.wait(ctx); err != nil {
		return err
	}
	if h.lost.Load() {
		return errLost
	}
	return f()
}

func (h *handle) Check(ctx context.Context) error {
	return h.do(ctx, "Check", func() error { return h.Driver.Check(ctx) })
}

func (h *handle) List(ctx context.Context) (list []runtime.Container, err error) {
	err = h.do(ctx, "List", func() error {
		list, err = h.Driver.List(ctx)
		return err
	})
	return list, err
}

func (h *handle) Start(ctx context.Context, s runtime.Spec, progress func(api.TaskState, string)) (c runtime.Container, err error) {
	err = h.do(ctx, "Start", func() error {
		c, err = h.Driver.Start(ctx, s, progress)
		return err
	})
	return c, err
}

func (h *handle) Stop(ctx context.Context, id string, grace time.Duration) error {
	return h.do(ctx, "Stop", func() error { return h.Driver.Stop(ctx, id, grace) })
}

func (h *handle) Remove(ctx context.Context, id string) error {
	return h.do(ctx, "Remove", func() error { return h.Driver.Remove(ctx, id) })
}

// Logs takes as long as a start if it has to search.
func (h *handle) Logs(ctx context.Context, id string, o api.LogOptions, each func(api.LogLine) error) error {
	if o.Grep != "" {
		time.Sleep(h.faults.get().Takes)
	}
	return h.Driver.Logs(ctx, id, o, each)
}

// Slow makes all starts and stops take that long from now on.
func (c *Cluster) Slow(takes time.Duration) {
	for _, n := range c.Nodes {
		n.SetEngineFaults(EngineFaults{Takes: takes})
	}
}

// Script sets how all tasks behave from now on.
func (c *Cluster) Script(b fake.Behaviour) {
	c.Play(func(runtime.Spec) fake.Behaviour { return b })
}

// Play sets how tasks behave from now on, by what they run.
func (c *Cluster) Play(script func(runtime.Spec) fake.Behaviour) {
	for _, n := range c.Nodes {
		n.Engine.Script = script
	}
}
