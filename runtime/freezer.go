package runtime

import (
	"context"
	"time"
)

// Freezer is a VolumeDriver that can pause containers briefly, so that a consistent snapshot of their volumes can be taken.
type Freezer interface {
	// Freeze pauses the containers that may write to one of the volumes. They go on when the caller calls
	// resume, when this process ends, and after longest in any case. Resume returns how long they were paused, which is 0
	// if there are none. It fails if somebody may have written to the volumes meanwhile.
	Freeze(ctx context.Context, volumes []string, longest time.Duration) (resume func() (time.Duration, error), err error)
}

// ProcessFreezer is a Freezer that can also list the processes that it has paused. Only the files that these have open can have changed
// without a notification from the kernel.
type ProcessFreezer interface {
	Freezer
	// FreezeProcesses is like Freeze, but its result can also list the processes of the paused containers.
	FreezeProcesses(ctx context.Context, volumes []string, longest time.Duration) (Frozen, error)
}

// Frozen is a set of containers that a ProcessFreezer has paused.
type Frozen struct {
	// Resume lets the containers go on, and returns how long they were paused. It fails if somebody may have written to the volumes
	// meanwhile.
	Resume func() (time.Duration, error)
	// Processes returns the IDs of all processes that may write to the volumes, as this process sees them. It does not ask the
	// engine, and fails if it cannot tell. It must be called before Resume.
	Processes func() ([]int, error)
}

// Leaser is a driver that can fence containers: it kills them when their leases run out, even if the agent has died.
type Leaser interface {
	// Lease has the containers with these IDs killed at the time until, even if the agent dies, unless a later call extends the lease.
	// The zero time releases them: they run on, as do containers that never had a lease.
	Lease(ctx context.Context, containers []string, until time.Time) error
}
