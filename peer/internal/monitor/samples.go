package monitor

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// The use is sampled often while a task is new, since it grows most then, and seldom otherwise. The pause is a multiple of the time
// that the last sample took, so that sampling costs a small share of a core however many tasks there are.
const (
	growthTime   = 30 * time.Second // how long a task is new
	growthPause  = 2 * time.Second  // at least
	growthFactor = 100
	steadyPause  = 10 * time.Second // at least
	steadyFactor = 5000
	longestPause = time.Minute
)

// firstSampleWait limits how long the first sample delays a node's start.
const firstSampleWait = 2 * time.Second

// SampleBeforeBidding takes a sample for a node that is about to become ready. Without one, it would bid as if its machine were empty.
func (m *Monitor) SampleBeforeBidding(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, firstSampleWait)
	defer cancel()
	m.sample(ctx)
}

// sampleUse tells the core of the memory and CPU in use until ctx ends, so that no bid has to wait for a measurement. It returns nil.
func (m *Monitor) sampleUse(ctx context.Context) error {
	var last time.Time
	var took time.Duration
	for timing.Sleep(ctx, timing.OnGrid(growthPause)) {
		pause := max(steadyPause, steadyFactor*took)
		wasNew := func(c action.Container) bool { return c.State == runtime.Running && last.Sub(c.StartedAt) < growthTime }
		if slices.ContainsFunc(m.state.Listing().Containers, wasNew) {
			pause = min(growthFactor*took, steadyPause)
		}
		if time.Since(last) < min(pause, longestPause) {
			continue
		}
		last = time.Now()
		took = m.sample(ctx)
	}
	return nil
}

// sample measures this node's memory and CPUs, and tells the core unless nothing could be measured. It returns how long measuring took.
func (m *Monitor) sample(ctx context.Context) time.Duration {
	began := time.Now()
	tasks, fault := m.measureTasks(ctx)
	if fault != nil && len(tasks) == 0 {
		return time.Since(began)
	}

	memory := world.MemorySample{Tasks: make(map[string]api.Bytes, len(tasks))}
	cpu := world.CPUSample{At: time.Now(), Tasks: make(map[string]world.TaskCPU, len(tasks))}
	for _, t := range tasks {
		memory.Tasks[t.Container.ID] = t.Memory
		cpu.Tasks[t.Container.ID] = world.TaskCPU{Total: t.CPU, Reserved: t.Container.Labels.Resources.CPUs}
	}

	// After a fault, the tasks that are missing would count as other programs.
	engine := state.DriverWith[runtime.RemoteDriver](m.state)
	isRemote := engine != nil && engine.IsRemote()
	if fault == nil && m.cfg.Proc != nil && !isRemote {
		memory.Total, memory.Available = MachineMemory(m.cfg.Proc)
		cpu.Cores, cpu.Idle = MachineCPU(m.cfg.Proc)
	}

	took := time.Since(began)
	m.state.Update(func(c *core.Core) {
		c.Usage.NoteMemory(memory, time.Now())
		c.Usage.NoteCPU(cpu)
	})
	return took
}
