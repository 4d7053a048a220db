package runtime

import (
	"context"
	"time"
)

// Freezer is a VolumeDriver that can hold containers for a moment.
type Freezer interface {
	// Freeze stops all processes of the containers that may write to one of the volumes. They go on when the caller calls
	// resume, when this process ends, and after longest in any case. Resume returns how long they have stood still, which is 0
	// if there are none. It fails if somebody may have written to the volumes meanwhile.
	Freeze(ctx context.Context, volumes []string, longest time.Duration) (resume func() (time.Duration, error), err error)
}

// ProcessFreezer is a Freezer that can also name the processes that it holds. The files that these have open are the only ones that
// can have changed without a report of the kernel.
type ProcessFreezer interface {
	Freezer
	// FreezeProcesses is like Freeze.
	FreezeProcesses(ctx context.Context, volumes []string, longest time.Duration) (Frozen, error)
}

// Frozen are containers that stand still.
type Frozen struct {
	// Resume is that of [Freezer.Freeze].
	Resume func() (time.Duration, error)
	// Processes returns the IDs of all processes that may write to the volumes, as this process sees them. It does not ask the
	// engine, and fails if it cannot tell. It must be called before Resume.
	Processes func() ([]int, error)
}

// Leaser is a driver that can end containers without the agent.
type Leaser interface {
	// Lease has containers killed at a time, unless a later call puts that off. This also holds if the agent dies. With the
	// zero time, the containers go on, as do those for which it was never called.
	Lease(ctx context.Context, containers []string, until time.Time) error
}
