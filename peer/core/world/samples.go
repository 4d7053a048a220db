package world

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A MemorySample is one measurement of the memory of this node.
type MemorySample struct {
	Tasks map[string]api.Bytes // the working sets, by the id of the container
	// Total is the memory of the machine, and Available what programs could still get of it. Both are 0 if they are not known, or say
	// nothing about the node.
	Total, Available api.Bytes
}

// OfTasks returns the sum of the working sets.
func (s MemorySample) OfTasks() (sum api.Bytes) {
	for _, b := range s.Tasks {
		sum += b
	}
	return sum
}

// Other returns how much of a node's capacity is used outside orch: memory that tasks do not use and that is still not available.
func (s MemorySample) Other(capacity api.Bytes) api.Bytes {
	if s.Total == 0 {
		return 0
	}
	return max(0, capacity-s.OfTasks()-s.Available)
}

// Free returns the lesser of the capacity less the working sets, and what the machine can give.
func (s MemorySample) Free(capacity api.Bytes) api.Bytes {
	return max(0, capacity-s.OfTasks()-s.Other(capacity))
}

// A CPUSample is one reading of the CPU counters of this node.
type CPUSample struct {
	At    time.Time
	Tasks map[string]TaskCPU // by the id of the container
	// Cores is how many the machine has, and Idle is their total idle time. Both are 0 if they are not known, or say nothing about the
	// node.
	Cores int
	Idle  time.Duration
}

// TaskCPU is the part of one task in a CPUSample.
type TaskCPU struct {
	Total    time.Duration // for how long CPUs have worked for it
	Reserved api.CPUs
}

// BusySince returns the unreserved CPU use between an earlier sample and s. It adds what tasks used beyond their reservations to what
// processes outside orch used.
func (s CPUSample) BusySince(before CPUSample, capacity api.CPUs) api.CPUs {
	mean := func(d time.Duration) api.CPUs {
		return api.CPUs(float64(api.Core) * max(0, d).Seconds() / s.At.Sub(before.At).Seconds())
	}

	var ofTasks, busy api.CPUs
	for id, t := range s.Tasks {
		used := mean(t.Total - before.Tasks[id].Total)
		ofTasks += used
		busy += max(0, used-t.Reserved)
	}
	if s.Cores == 0 || s.Cores != before.Cores {
		return busy
	}

	// A node may offer more CPUs than its machine has. It is saturated when the machine is.
	usable := min(capacity, api.CPUs(s.Cores)*api.Core)
	busy += max(0, usable-ofTasks-mean(s.Idle-before.Idle))
	return api.CPUs(float64(busy) * float64(capacity) / float64(max(1, usable)))
}
