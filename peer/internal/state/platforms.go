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
	// BeforeWrite records the platforms of the image of a job version that is about to be stored. It
	// reports whether that took a survey, after which the version may be out of date. Old may be nil.
	BeforeWrite(ctx context.Context, old, next *record.Job) bool
	// ForDryRun returns a function that removes the nodes that cannot run the job's image from a lot. It records nothing.
	ForDryRun(ctx context.Context, spec *api.Job) func(*bidding.Lot)
	// Refresh updates the records that are due, and removes unused ones. One node calls it periodically.
	Refresh(ctx context.Context, w *world.World)
}
