package lab

import (
	"fmt"
	"time"
)

// Usage is the processor time and memory of a process.
type Usage struct {
	CPU      time.Duration // since its start, in user and system mode
	Resident int64         // bytes of memory
}

// UsageOf reads the usage of a process from /proc.
func UsageOf(pid int) (Usage, error) {
	stat, err := statOf(pid)
	if err != nil {
		return Usage{}, fmt.Errorf("usage of process %d: %w", pid, err)
	}
	return Usage{CPU: time.Duration(stat.CPUTime() * float64(time.Second)), Resident: int64(stat.ResidentMemory())}, nil
}
