package autoscale

import (
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// NewWatch returns a function that decides one round after another.
func NewWatch() func(w *world.World, job *record.Job, readings Readings, turn int) Decision {
	return (&watch{meter: newMeter()}).step
}
