package world

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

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

// BusySince returns how much of a node's capacity was busy without a reservation between an earlier sample and s. That is what tasks have
// used beyond their reservations, and what the tasks have left and yet the machine did not have idle.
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
