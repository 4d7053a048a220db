package world

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A MemorySample is one measurement of the memory of this node.
type MemorySample struct {
	Tasks map[string]api.Bytes // the working sets, by the id of the container
	// Total is the host's memory, and Available is how much of it programs can still allocate. Both are 0 if they are unknown or do not
	// apply to the node.
	Total, Available api.Bytes
}

// UsedByTasks returns the sum of the working sets.
func (s MemorySample) UsedByTasks() api.Bytes {
	var sum api.Bytes
	for _, b := range s.Tasks {
		sum += b
	}
	return sum
}

// UsedOutside returns how much of a node's capacity is used outside orch: memory that tasks do not use and that is still not
// available.
func (s MemorySample) UsedOutside(capacity api.Bytes) api.Bytes {
	if s.Total == 0 {
		return 0
	}
	return max(0, capacity-s.UsedByTasks()-s.Available)
}

// Free returns the memory left for tasks: the node's capacity minus the tasks' working sets, limited to what the host
// has available.
func (s MemorySample) Free(capacity api.Bytes) api.Bytes {
	return max(0, capacity-s.UsedByTasks()-s.UsedOutside(capacity))
}

// A CPUSample is one reading of the CPU counters of this node.
type CPUSample struct {
	At    time.Time
	Tasks map[string]TaskCPU // by the id of the container
	// Cores is the host's number of cores, and Idle is their total idle time. Both are 0 if they are unknown or do not apply to the node.
	Cores int
	Idle  time.Duration
}

// TaskCPU is the part of one task in a CPUSample.
type TaskCPU struct {
	Total    time.Duration // the CPU time that the task has used
	Reserved api.CPUs
}

// BusySince returns the average unreserved CPU use since an earlier sample. That is what tasks used beyond their
// reservations, plus what processes outside orch used.
func (s CPUSample) BusySince(before CPUSample, capacity api.CPUs) api.CPUs {
	elapsed := s.At.Sub(before.At)

	var usedByTasks, overReservation api.CPUs
	for id, task := range s.Tasks {
		used := averageCPUs(task.Total-before.Tasks[id].Total, elapsed)
		usedByTasks += used
		overReservation += max(0, used-task.Reserved)
	}

	// Without comparable host counters, the use outside orch is unknown.
	if s.Cores == 0 || s.Cores != before.Cores {
		return overReservation
	}

	hostCPUs := api.CPUs(s.Cores) * api.Core
	usable := min(capacity, hostCPUs)
	idle := averageCPUs(s.Idle-before.Idle, elapsed)
	usedOutside := max(0, usable-usedByTasks-idle)
	busy := overReservation + usedOutside

	// A node may advertise more CPUs than its host has. Scale the result so that a saturated host means a saturated node.
	scaled := float64(busy) * float64(capacity) / float64(max(1, usable))
	return api.CPUs(scaled)
}

// averageCPUs converts the CPU time spent during a period to an average number of CPUs. A negative time counts as 0.
func averageCPUs(cpuTime, period time.Duration) api.CPUs {
	cpuSeconds := max(0, cpuTime).Seconds()
	return api.CPUs(float64(api.Core) * cpuSeconds / period.Seconds())
}
