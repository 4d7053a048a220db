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

// This file takes in what the caller measures of this node's memory. Bids read the last sample, and the table gets rough figures.

const (
	// sampleLife is how long a sample counts.
	sampleLife = 3 * time.Minute
	// shrinkAfter is how long a use has to stay below its figure before that is lowered. So a use that goes up and down is written once,
	// and a task that has just started has this long to grow to the size of the one before it.
	shrinkAfter = 5 * time.Minute
	// smallAfter is how long a task has to run without getting a figure until it counts as small.
	smallAfter = 30 * time.Second
	// nominalMemory is the greatest reservation that says nothing of a task's size. A job of orch run that states none gets it.
	nominalMemory = 64 << 20

	// The figure of a task may be off by one taskShare-th, or by taskTolerance. That of other programs may be off by one otherShare-th of
	// the node's capacity.
	taskShare     = 8
	taskTolerance = 16 << 20
	otherShare    = 32
)

// Usage owns the measurements of this node's memory and CPUs, and turns them into figures for bids and records.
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

// A peakHold makes a figure follow measurements: up at once, and down after shrinkAfter.
type peakHold struct {
	lowSince time.Time // since when the measurements have been well below the figure, or zero
	peak     api.Bytes // the highest of them
}

// follow returns the figure after a measurement. It ignores a difference within the tolerance.
func (h *peakHold) follow(figure, measured, tolerance api.Bytes, now time.Time) api.Bytes {
	switch {
	case measured > figure+tolerance:
		figure = measured
	case measured >= figure-tolerance:
	case h.lowSince.IsZero():
		*h = peakHold{lowSince: now, peak: measured}
		return figure
	case now.Sub(h.lowSince) < shrinkAfter:
		h.peak = max(h.peak, measured)
		return figure
	default:
		figure = max(h.peak, measured)
	}

	*h = peakHold{}
	return figure
}

// NoteMemory takes in a sample of this node's memory, and corrects those figures of its tasks that are far off.
func (u *Usage) NoteMemory(s world.MemorySample, now time.Time) {
	u.sample, u.sampledAt = s, now
	if !u.phase.acts() {
		return
	}

	holds := make(map[string]peakHold, len(s.Tasks))
	for _, k := range slices.SortedFunc(maps.Keys(u.index.Mine), record.SlotKey.Compare) {
		a := u.index.Mine[k]
		measured, ok := s.Tasks[a.ContainerID]
		if !ok || !a.Good() { // until then, deadlines count from the last change of the record
			continue
		}

		hold := u.tasks[a.ContainerID]
		figure := hold.follow(a.WorkingSet, measured, max(taskTolerance, a.WorkingSet/taskShare), now)
		holds[a.ContainerID] = hold
		if figure != a.WorkingSet {
			u.table.updateSlot(k, a.Epoch(), now, func(a *record.Assignment) { a.WorkingSet = figure })
		}
	}
	u.tasks = holds
}

// MemorySample returns the last sample, which must not be changed, or an empty one if that is too old.
func (u *Usage) MemorySample(now time.Time) world.MemorySample {
	if now.Sub(u.sampledAt) > sampleLife {
		return world.MemorySample{}
	}
	return u.sample
}

// otherMemoryToRecord returns Member.OtherMemory for this node, whose record has the figure old.
func (u *Usage) otherMemoryToRecord(old api.Bytes) api.Bytes {
	if u.sampledAt.IsZero() {
		return old
	}
	capacity := u.cfg.Capacity.Memory
	return u.other.follow(old, u.sample.Other(capacity), capacity/otherShare, u.sampledAt)
}

// memoryUse returns what is in use on this node beyond reservations. A task counts with the greater of its figure in the table and its
// working set in the last sample.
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

// useInScores is [Usage.memoryUse] with the tasks whose size is presumed.
func (u *Usage) useInScores(now time.Time) bidding.Use {
	if u.faults.Bug == planted.IgnoresUse {
		return bidding.Use{}
	}
	use := u.memoryUse(now)
	use.Unsized = u.unsizedTasks(now)
	use.CPUs = u.busyCPUs(now)
	return use
}

// unsizedTasks returns [bidding.Use.Unsized] for this node.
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
