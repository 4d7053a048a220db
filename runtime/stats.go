package runtime

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Stats is what a running container uses at one instant. Totals count from its latest start.
type Stats struct {
	At          time.Time     // when it was measured, by the agent's clock
	CPU         time.Duration // the total time for which CPUs have worked for it
	Memory      api.Bytes     // without the inactive page cache
	MemoryLimit api.Bytes     // its limit, or else the memory of the machine; 0 if that is not known
	Network     *api.NetIO    // nil if it has no network of its own
	Disk        *api.BlockIO  // nil if the machine does not count it
	PIDs        int           // its processes and their threads
}

// StatsDriver is a Driver that measures what its containers use.
type StatsDriver interface {
	Driver
	// Stats measures running containers that List has returned, and returns the results by ID. Containers that have ended
	// meanwhile are left out. With an error it returns those that it could measure.
	Stats(ctx context.Context, running []Container) (map[string]Stats, error)
}
