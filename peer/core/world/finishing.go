package world

import (
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// Finishing describes an old instance on this node that no longer serves its slot, but is still doing its last work. It either
// has the stop signal, or gets that signal when its open requests have ended.
type Finishing struct {
	Labels   runtime.Labels
	Since    time.Time
	Stopping bool // it has been told to stop, for any reason

	// These fields are for an instance that was busy when a move to spread replicas replaced it.
	WasSpread   bool
	JobVersion  uint64 // of the job at that time
	Interrupted bool   // a task needs its capacity
}

// AwaitsRequests reports whether the instance keeps running for its open requests. It is false for the zero value.
func (f Finishing) AwaitsRequests() bool { return f.WasSpread && !f.Interrupted && !f.Stopping }
