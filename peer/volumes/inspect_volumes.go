package volumes

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// askEvery is how often the engine is asked for the same idle volumes, while it has them all.
const askEvery = time.Minute

// primaries is what the inspector remembers of the idle volumes on this node.
type primaries struct {
	asked, lost []string
	askAt       time.Time
}

// lookForVolumes asks the engine for the idle volumes if that is due, and returns a condition for each that is gone. If the engine does
// not answer, the last answer holds.
func (in *inspector) lookForVolumes(ctx context.Context, w *world.World, known *primaries) (out []alerts.Condition) {
	idle := alerts.IdleVolumes(w)
	if len(idle) == 0 {
		*known = primaries{}
		return nil
	}

	checkDue := len(known.lost) > 0 || !slices.Equal(idle, known.asked) || !time.Now().Before(known.askAt)
	if checkDue {
		if lost, err := in.lost(ctx, idle); err == nil {
			*known = primaries{idle, lost, time.Now().Add(askEvery)}
		}
	}

	for _, name := range known.lost {
		if slices.Contains(idle, name) {
			out = append(out, alerts.Condition{Fact: alerts.LostVolume{Volume: name}})
		}
	}
	return out
}
