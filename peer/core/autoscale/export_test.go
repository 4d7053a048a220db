package autoscale

import (
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// NewWatch returns a function that decides one round after another.
func NewWatch() func(w *world.World, job *record.Job, readings Readings, turn int) Decision {
	return (&watch{meter: newMeter()}).step
}

// NewAlertWatch returns a function that decides one round after another, and reports whether the job is stuck.
func NewAlertWatch() func(w *world.World, job *record.Job, readings Readings) bool {
	scaler := Scaler{watches: map[watchKey]*watch{{}: {meter: newMeter()}}}
	return func(w *world.World, job *record.Job, readings Readings) bool {
		scaler.watches[watchKey{}].step(w, job, readings, 0)
		return len(scaler.StuckJobs()) > 0
	}
}
