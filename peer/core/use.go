package core

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This file processes measurements of this node's memory. Bids use the latest sample, and the table stores approximate values.

const (
	// sampleTTL is how long a sample stays valid.
	sampleTTL = 3 * time.Minute
	// shrinkAfter is how long usage must stay below the recorded value before that value is lowered. This avoids repeated writes for
	// fluctuating usage, and gives a new task time to grow to the size of its predecessor.
	shrinkAfter = 5 * time.Minute
	// smallAfter is how long a task must run without any recorded usage before it counts as small.
	smallAfter = 30 * time.Second
	// nominalMemory is the largest reservation that does not indicate a task's real size. It is the default for jobs created by orch
	// run.
	nominalMemory = 64 << 20

	// A task's recorded usage may be off by 1/taskShare or by taskTolerance, whichever is larger. The recorded usage of other programs
	// may be off by 1/otherShare of the node's capacity.
	taskShare     = 8
	taskTolerance = 16 << 20
	otherShare    = 32
)

// Usage holds this node's memory and CPU measurements, and derives the values for bids and records from them.
type Usage struct {
	*basis
	table   *Table
	machine *Machine
	phase   *Phase
	view    viewFunc

	sample    world.MemorySample
	sampledAt time.Time
	tasks     map[string]peakHold // by container
	other     peakHold
	cpu       cpuHistory
}

// peakHold smooths a series of measurements: the recorded value rises immediately, but falls only after shrinkAfter.
type peakHold struct {
	lowSince time.Time // when measurements dropped well below the recorded value, or zero
	peak     api.Bytes // the highest measurement since then
}

// follow returns the value to record after a new measurement. An increase takes effect immediately. A decrease takes effect only after
// it has lasted for shrinkAfter, and then uses the peak of that period.
func (h *peakHold) follow(recorded, measured, tolerance api.Bytes, now time.Time) api.Bytes {
	switch {
	case measured > recorded+tolerance:
		recorded = measured
	case measured >= recorded-tolerance:
		// The difference is within the tolerance.
	case h.lowSince.IsZero():
		*h = peakHold{lowSince: now, peak: measured}
		return recorded
	case now.Sub(h.lowSince) < shrinkAfter:
		h.peak = max(h.peak, measured)
		return recorded
	default:
		recorded = max(h.peak, measured)
	}

	*h = peakHold{}
	return recorded
}

// NoteMemory stores a sample of this node's memory usage, and updates the recorded usage of tasks where it is far off.
func (u *Usage) NoteMemory(sample world.MemorySample, now time.Time) {
	u.sample, u.sampledAt = sample, now
	if !u.phase.isOperating() {
		return
	}

	holds := make(map[string]peakHold, len(sample.Tasks))
	for _, k := range slices.SortedFunc(maps.Keys(u.index.Mine), record.SlotKey.Compare) {
		a := u.index.Mine[k]
		measured, ok := sample.Tasks[a.ContainerID]
		if !ok || !a.Good() {
			// Leave the record alone until the task is ready. Until then, its timeouts count from the record's last change.
			continue
		}

		hold := u.tasks[a.ContainerID]
		workingSet := hold.follow(a.WorkingSet, measured, max(taskTolerance, a.WorkingSet/taskShare), now)
		holds[a.ContainerID] = hold
		if workingSet != a.WorkingSet {
			u.table.updateSlot(k, a.Epoch(), now, func(a *record.Assignment) { a.WorkingSet = workingSet })
		}
	}
	u.tasks = holds
}

// MemorySample returns the latest sample, or an empty sample if it has expired. The caller must not modify the result.
func (u *Usage) MemorySample(now time.Time) world.MemorySample {
	if now.Sub(u.sampledAt) > sampleTTL {
		return world.MemorySample{}
	}
	return u.sample
}

// otherMemoryToRecord returns the memory usage of programs outside orch to store in this node's member record, given the currently
// recorded value.
func (u *Usage) otherMemoryToRecord(recorded api.Bytes) api.Bytes {
	if u.sampledAt.IsZero() {
		return recorded
	}
	capacity := u.cfg.Capacity.Memory
	return u.other.follow(recorded, u.sample.Other(capacity), capacity/otherShare, u.sampledAt)
}

// memoryUse returns the memory used on this node beyond reservations. For each task it takes the larger of the usage recorded in the
// table and the latest sample.
func (u *Usage) memoryUse(now time.Time) bidding.Use {
	sample := u.MemorySample(now)
	use := bidding.Use{Excess: u.index.Reserved[u.cfg.ID].Excess, Other: sample.Other(u.cfg.Capacity.Memory)}
	for i := range u.machine.listing.Containers {
		container := &u.machine.listing.Containers[i]
		if container.State == runtime.Exited {
			continue
		}

		counted := container.Labels.Resources.Memory
		if a := u.index.Mine[container.Key()]; a != nil && a.ContainerID == container.ID {
			counted = max(counted, a.WorkingSet)
		}
		use.Excess += max(0, sample.Tasks[container.ID]-counted)
	}
	return use
}

// useInScores returns the usage that bids are scored by: memory used beyond reservations, the number of new tasks of unknown size, and
// busy CPUs.
func (u *Usage) useInScores(now time.Time) bidding.Use {
	// Only the simulator sets the planted bug.
	if u.faults.Bug == planted.IgnoresUse {
		return bidding.Use{}
	}
	use := u.memoryUse(now)
	use.Unsized = u.unsizedTasks(now)
	use.CPUs = u.busyCPUs(now)
	return use
}

// unsizedTasks counts this node's new tasks whose memory needs are unknown. Such a task has no measured usage, no meaningful
// reservation, and no limit that shows it to be small.
func (u *Usage) unsizedTasks(now time.Time) (count int) {
	for k, a := range u.index.Mine {
		j := u.index.Jobs[k.Job]
		if j == nil || !a.State.Live() || a.WorkingSet > 0 {
			continue
		}

		isNew := a.StartedAt.IsZero() || now.Sub(a.StartedAt) < smallAfter
		spec := j.SpecFor(a)
		isSmall := spec.Limits.Memory > 0 && spec.Limits.Memory <= nominalMemory
		if isNew && !isSmall && spec.Resources.Memory <= nominalMemory {
			count++
		}
	}
	return count
}
