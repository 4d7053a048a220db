package monitor

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// The use is sampled often while a task is new, since it grows most then, and seldom otherwise. The pause is a multiple of the time
// that the last sample took, so that sampling costs a small share of a core however many tasks there are.
const (
	growthTime   = 30 * time.Second // how long a task is new
	growthPause  = 2 * time.Second  // at least
	growthFactor = 400
	steadyPause  = 10 * time.Second // at least
	steadyFactor = 5000
	longestPause = time.Minute
)

// manySettled is the number of tasks that are not new above which the frequent samples skip them.
const manySettled = 3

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
	var last, fullAt time.Time
	var took time.Duration
	for timing.Sleep(ctx, timing.OnGrid(growthPause)) {
		growing, settled := newTasks(m.state.Listing(), last)
		growthIsDue := len(growing.Containers) > 0 && time.Since(last) >= min(growthFactor*took, steadyPause)
		fullIsDue := !time.Now().Before(fullAt)
		if !growthIsDue && !fullIsDue {
			continue
		}

		last = time.Now()
		if fullIsDue || settled <= manySettled {
			took = m.sample(ctx)
			fullAt = last.Add(min(max(steadyPause, steadyFactor*took), longestPause))
		} else {
			took = m.sampleGrowth(ctx, growing)
		}
	}
	return nil
}

// newTasks reduces a listing to the running containers that were new at the given time or have
// started since. It also returns the number of other running containers.
func newTasks(listing action.Listing, at time.Time) (growing action.Listing, settled int) {
	growing = action.Listing{Unlisted: listing.Unlisted, At: listing.At}
	for i := range listing.Containers {
		container := &listing.Containers[i]
		if container.State != runtime.Running {
			continue
		}

		if at.Sub(container.StartedAt) < growthTime {
			growing.Containers = append(growing.Containers, *container)
		} else {
			settled++
		}
	}
	return growing, settled
}

// sampleGrowth updates the core's last sample with the memory of the listed tasks. It returns how
// long measuring took.
func (m *Monitor) sampleGrowth(ctx context.Context, growing action.Listing) time.Duration {
	began := time.Now()
	tasks, _ := m.measureListed(ctx, growing) // tasks that cannot be measured keep their last values
	took := time.Since(began)

	if len(tasks) > 0 {
		m.state.Update(func(c *core.Core) {
			now := time.Now()
			c.Usage.NoteMemory(amendSample(c.Usage.MemorySample(now), c.Machine.Listing(), tasks), now)
		})
	}
	return took
}

// amendSample returns a sample with new values for the measured tasks, and without the tasks that no
// longer run. It assumes that nothing else has changed: with a new reading of the host's memory, the
// growth of the other tasks would count as programs outside orch.
func amendSample(last world.MemorySample, listing action.Listing, measured []MeasuredTask) world.MemorySample {
	next := world.MemorySample{Total: last.Total, Tasks: make(map[string]api.Bytes, len(last.Tasks))}
	for i := range listing.Containers {
		container := &listing.Containers[i]
		if size, ok := last.Tasks[container.ID]; ok && container.State == runtime.Running {
			next.Tasks[container.ID] = size
		}
	}
	for _, task := range measured {
		next.Tasks[task.Container.ID] = task.Memory
	}

	growth := next.UsedByTasks() - last.UsedByTasks()
	next.Available = min(max(0, last.Available-growth), last.Total)
	return next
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
	engine := m.state.DriverWith[runtime.RemoteDriver]()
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
