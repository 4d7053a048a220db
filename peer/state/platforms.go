package state

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Surveyor finds out which nodes can run an image, see package survey. Its methods may wait for
// other nodes and for registries. A failure leaves the platforms unknown.
type Surveyor interface {
	// IsNeeded reports whether a job version needs BeforeWrite. It does not wait. Old may be nil.
	IsNeeded(old, next *record.Job) bool
	// BeforeWrite records the platforms of the image of a job version that is about to be stored. The
	// version may be out of date afterwards.
	BeforeWrite(ctx context.Context, next *record.Job)
	// ForDryRun returns a function that removes the nodes that cannot run the job's image from a lot. It records nothing.
	ForDryRun(ctx context.Context, spec *api.Job) func(*bidding.Lot)
	// Refresh updates the records that are due, and removes unused ones. One node calls it periodically.
	Refresh(ctx context.Context, w *world.World)
}
