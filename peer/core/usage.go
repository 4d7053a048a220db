package core

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This file processes measurements of this node's memory. Bids use the latest sample, and the table stores approximate
// values.
//
// Reservations decide whether a node may take a task. Memory in use only ranks the offers. In a bid:
//
//   - A running task counts as the greater of its reservation and its working set.
//   - A task that is rescheduled, moved or updated counts as its predecessor did, for [shrinkAfter] or until it uses more.
//   - An additional task of a job counts as the mean of the job's other tasks.
//   - A task of a new job or run counts as its reservation, until it is measured. If that is at most [nominalMemory] and no limit
//     confirms it, the task counts as an eighth of its node's free memory in bids for other tasks, for up to [smallAfter]. This spreads
//     a new project over the nodes. It applies only if some node uses more than is reserved.
//   - Free memory is the node's --memory minus the sizes of its tasks, but at most MemAvailable plus the reclaimable ZFS cache.

const (
	// sampleTTL is how long a sample stays valid.
	sampleTTL = 3 * time.Minute
	// shrinkAfter is how long usage must stay below the recorded value before that value is lowered. This avoids repeated
	// writes for fluctuating usage, and gives a new task time to grow to the size of its predecessor.
	shrinkAfter = 5 * time.Minute
	// smallAfter is how long a task must run without any recorded usage before it counts as small.
	smallAfter = 30 * time.Second
	// nominalMemory is the largest reservation that does not indicate a task's real size. It is the default for jobs
	// created by orch run.
	nominalMemory = 64 << 20

	// A task's recorded usage may be off by 1/taskShare or by taskTolerance, whichever is larger. The recorded usage of
	// other programs may be off by 1/otherShare of the node's capacity.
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

	excess       api.Bytes // the last result of unrecordedExcess
	excessInputs excessInputs
}

// peakHold smooths a series of measurements: the recorded value rises immediately, but falls only after shrinkAfter.
type peakHold struct {
	lowSince time.Time // when measurements dropped well below the recorded value, or zero
	peak     api.Bytes // the highest measurement since then
}

// smooth returns the value to record after a new measurement. An increase takes effect immediately. A decrease takes
// effect only after it has lasted for shrinkAfter, and then uses the peak of that period.
func (h *peakHold) smooth(recorded, measured, tolerance api.Bytes, now time.Time) api.Bytes {
	if measured > recorded+tolerance {
		h.reset()
		return measured
	}
	if measured >= recorded-tolerance {
		h.reset()
		return recorded // the difference is within the tolerance
	}

	// The measurement is low. Start the waiting period, or track its peak.
	if h.lowSince.IsZero() {
		h.lowSince = now
		h.peak = measured
		return recorded
	}
	h.peak = max(h.peak, measured)
	if now.Sub(h.lowSince) < shrinkAfter {
		return recorded
	}

	peak := h.peak
	h.reset()
	return peak
}

// reset ends the current period of low measurements.
func (h *peakHold) reset() { *h = peakHold{} }

// NoteMemory stores a sample of this node's memory usage. It also updates the record of each task whose usage has changed
// significantly.
func (u *Usage) NoteMemory(sample world.MemorySample, now time.Time) {
	u.sample = sample
	u.sampledAt = now
	u.excessInputs = excessInputs{} // two samples can have the same time
	if !u.phase.isOperating() {
		return
	}

	// Build a new map, so that containers that are gone are forgotten.
	holds := make(map[string]peakHold, len(sample.Tasks))
	changed := map[record.SlotKey]api.Bytes{}
	for key, task := range u.index.LocalSlots {
		measured, ok := sample.Tasks[task.ContainerID]
		if !ok {
			continue
		}
		if !task.Good() {
			continue // until a task is ready, its timeouts count from the record's last change
		}

		tolerance := max(taskTolerance, task.WorkingSet/taskShare)
		hold := u.tasks[task.ContainerID]
		smoothed := hold.smooth(task.WorkingSet, measured, tolerance, now)
		holds[task.ContainerID] = hold

		if smoothed != task.WorkingSet {
			changed[key] = smoothed
		}
	}
	u.tasks = holds

	for _, key := range slices.SortedFunc(maps.Keys(changed), record.SlotKey.Compare) {
		epoch := u.index.LocalSlots[key].Epoch()
		u.table.updateSlot(key, epoch, now, func(updated *record.Assignment) { updated.WorkingSet = changed[key] })
	}
}

// MemorySample returns the latest sample, or an empty sample if it has expired. The caller must not modify the result.
func (u *Usage) MemorySample(now time.Time) world.MemorySample {
	if now.Sub(u.sampledAt) > sampleTTL {
		return world.MemorySample{}
	}
	return u.sample
}

// otherMemoryToRecord returns the memory usage of programs outside orch to store in this node's member record, given the
// currently recorded value.
func (u *Usage) otherMemoryToRecord(recorded api.Bytes) api.Bytes {
	if u.sampledAt.IsZero() {
		return recorded
	}
	capacity := u.cfg.Capacity.Memory
	return u.other.smooth(recorded, u.sample.UsedOutside(capacity), capacity/otherShare, u.sampledAt)
}

// memoryUse returns the memory used on this node beyond reservations. For each task it takes the larger of the usage
// recorded in the table and the latest sample.
func (u *Usage) memoryUse(now time.Time) bidding.Use {
	sample := u.MemorySample(now)

	// Start with the excess that the table shows, and add what the sample shows beyond that.
	excess := u.index.Reserved[u.cfg.ID].ExcessMemory + u.unrecordedExcess(sample)
	return bidding.Use{Excess: excess, Other: sample.UsedOutside(u.cfg.Capacity.Memory)}
}

// excessInputs identifies the state from which [Usage.unrecordedExcess] is computed.
type excessInputs struct {
	sampledAt time.Time
	samples   int // drops to 0 when the sample expires
	listedAt  time.Time
	recorded  api.Bytes
}

// unrecordedExcess returns how much more memory the sample shows than the reservations and the table do. Each bid needs the sum, so it is
// cached.
func (u *Usage) unrecordedExcess(sample world.MemorySample) (excess api.Bytes) {
	inputs := excessInputs{
		sampledAt: u.sampledAt, samples: len(sample.Tasks), listedAt: u.machine.listing.At, recorded: u.index.Reserved[u.cfg.ID].ExcessMemory,
	}
	if inputs == u.excessInputs {
		return u.excess
	}

	for i := range u.machine.listing.Containers {
		container := &u.machine.listing.Containers[i]
		if container.State == runtime.Exited {
			continue
		}

		measured := sample.Tasks[container.ID]
		if measured > container.Labels.Resources.Memory {
			excess += max(0, measured-u.accountedMemory(container))
		}
	}

	u.excess, u.excessInputs = excess, inputs
	return excess
}

// accountedMemory returns the larger of a container's reservation and the usage that the table records for it.
func (u *Usage) accountedMemory(container *action.Container) api.Bytes {
	reserved := container.Labels.Resources.Memory
	assignment := u.index.LocalSlots[container.Key()]
	if assignment == nil || assignment.ContainerID != container.ID {
		return reserved
	}
	return max(reserved, assignment.WorkingSet)
}

// useInScores returns the usage that bids are scored by: memory used beyond reservations, the number of new tasks of
// unknown size, and busy CPUs.
func (u *Usage) useInScores(now time.Time) bidding.Use {
	use := u.memoryUse(now)
	use.Unsized = u.countUnsizedTasks(now)
	use.CPUs = u.busyCPUs(now)
	return use
}

// countUnsizedTasks counts this node's new tasks whose memory needs are unknown.
func (u *Usage) countUnsizedTasks(now time.Time) int {
	count := 0
	for key, assignment := range u.index.LocalSlots {
		if !assignment.State.Live() {
			continue
		}
		if assignment.WorkingSet > 0 {
			continue // the usage has been measured
		}

		isNew := assignment.StartedAt.IsZero() || now.Sub(assignment.StartedAt) < smallAfter
		if !isNew {
			continue
		}
		if job := u.index.Job(key.Job); job != nil && !declaresSize(job.SpecOfTask(assignment)) {
			count++
		}
	}
	return count
}

// declaresSize reports whether the spec has a meaningful memory reservation, or a limit that shows its tasks to be small.
func declaresSize(spec *api.Job) bool {
	hasSmallLimit := spec.Limits.Memory > 0 && spec.Limits.Memory <= nominalMemory
	return hasSmallLimit || spec.Resources.Memory > nominalMemory
}
