package volumes

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// askEvery is how often the inspector repeats a query to the engine, such as the check that idle volumes still exist.
const askEvery = time.Minute

// idleVolumeCheck caches the last check of this node's idle volumes: which were checked, which were missing, and when to check again.
type idleVolumeCheck struct {
	asked, lost []string
	askAt       time.Time
}

// checkIdleVolumes reports the idle volumes that have disappeared from this node's engine. A volume is idle if a job needs it but no
// running task uses it. Between queries, or if the engine does not respond, the cached result is used.
func (in *inspector) checkIdleVolumes(ctx context.Context, w *world.World, cache *idleVolumeCheck) (out []alerts.Condition) {
	idle := alerts.IdleVolumes(w)
	if len(idle) == 0 {
		*cache = idleVolumeCheck{}
		return nil
	}

	// Query ahead of schedule while a volume is missing, or if the set of idle volumes has changed.
	checkDue := len(cache.lost) > 0 || !slices.Equal(idle, cache.asked) || !time.Now().Before(cache.askAt)
	if checkDue {
		if lost, err := in.lost(ctx, idle); err == nil {
			*cache = idleVolumeCheck{idle, lost, time.Now().Add(askEvery)}
		}
	}

	for _, name := range cache.lost {
		if slices.Contains(idle, name) {
			out = append(out, alerts.Condition{Fact: alerts.LostVolume{Volume: name}})
		}
	}
	return out
}
